package systems

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/turns"
)

const (
	// A JVM is warm after warmSteps steps in a row in which its JIT compiler took less than warmPercent of its CPU.
	warmStep    = 10 * time.Second
	warmSteps   = 2
	warmPercent = 5
	// warmNice gives a compiler thread the weight of nine other threads.
	warmNice = -10
	// fixedCompilerThreads is needed because a thread that has exited could not be told from the rest.
	fixedCompilerThreads = "-XX:-UseDynamicNumberOfCompilerThreads"
)

// warmUp prepares a JVM for the load, and notes in the run how long that took.
func (l load) warmUp(ctx context.Context, o *options, s *system, run *report.Run) error {
	if l.rate > 0 { // the top rate runs the same code more often
		l = batches
	}
	if !s.jvm || s.warmFor == l.name {
		return nil
	}
	s.warmFor = l.name
	warmup, err := l.warmUpJVM(ctx, o, s)
	if err != nil {
		return err
	}
	fmt.Println(warmup)
	run.Warmups = append(run.Warmups, warmup)
	return s.finishWork(ctx, 0) // or the first round would pay for the flush
}

// warmUpJVM runs the load until the JIT compiler is nearly idle, or the time is up. The compiler
// has priority meanwhile: its few threads otherwise share the cores equally with hundreds of others.
func (l load) warmUpJVM(ctx context.Context, o *options, s *system) (warmup report.Warmup, err error) {
	warmup = report.Warmup{System: s.name, Load: l.name}
	if refused := s.nodes.NiceJIT(warmNice); refused != nil {
		fmt.Printf("%s warms up more slowly, because its compiler cannot get priority: %v\n", s.name, refused)
	} else {
		defer func() { err = errors.Join(err, s.nodes.NiceJIT(0)) }()
	}
	calm := 0
	for left := o.warmup; left > 0 && calm < warmSteps; left -= warmStep {
		length := min(left, warmStep)
		step := turns.Round(ctx, []turns.Contender{{
			Nodes:  s.nodes,
			Turn:   func(ctx context.Context) (loop.Result, error) { return l.turn(ctx, s, length) },
			Settle: func(context.Context) error { return nil },
		}}, 1)[0]
		if step.Err != nil {
			return warmup, step.Err
		}
		result := l.result(s, &step)
		fmt.Println(result)
		warmup.Seconds += length.Seconds()
		calm++
		if result.JITPercent() >= warmPercent {
			calm = 0
		}
	}
	warmup.Finished = calm == warmSteps
	return warmup, nil
}
