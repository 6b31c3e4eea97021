package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

const singleTurns = 5

// runSingle measures single appends from 256 callers. Each binary gets the client of its own tree.
func (s *session) runSingle(ctx context.Context) (err error) {
	var sides [2]*side
	for i := range sides {
		if sides[i], err = s.newSide(ctx, i, nil); err != nil {
			return err
		}
		defer sides[i].discard()
	}
	for range singleTurns {
		var turns [2]report.Turn
		for i, d := range sides {
			if turns[i], err = d.appendSingly(ctx, s.appenders[i], s.appends); err != nil {
				return fmt.Errorf("%s: %w", report.SideNames[i], err)
			}
		}
		fmt.Printf("single: %.1f and %.1f µs an event\n", turns[report.Baseline].CPUEach(), turns[report.Candidate].CPUEach())
		if err := s.record(func(all *report.Sustained) { all.Single = append(all.Single, turns) }); err != nil {
			return err
		}
	}
	return nil
}

func (d *side) appendSingly(ctx context.Context, appender string, count int64) (report.Turn, error) {
	args := []string{"-first", strconv.FormatInt(d.stored, 10), "-count", strconv.FormatInt(count, 10)}
	cmd := exec.CommandContext(ctx, appender, append(args, d.URLs()...)...)
	cmd.Stderr = os.Stderr
	d.used()
	out, err := cmd.Output()
	if err != nil {
		return report.Turn{}, fmt.Errorf("run %s: %w", appender, err)
	}
	d.stored += count
	turn := report.Turn{Events: count, ClientCPU: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}
	if err := json.Unmarshal(out, &turn); err != nil {
		return report.Turn{}, fmt.Errorf("output of %s: %w", appender, err)
	}
	err = d.awaitCompactions(ctx)
	d.charge(&turn)
	return turn, err
}
