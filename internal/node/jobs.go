package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// job is background work: one bounded step at a time, under the one runner.
type job struct {
	name string
	// every is the pause after an idle step; a step that found work is
	// followed by the next one at once.
	every time.Duration
	// wake, if set, ends that pause early.
	wake <-chan struct{}
	// throttle, if set, is a shorter pause that the step asks for: it has work left.
	throttle func() time.Duration
	// step does one bounded piece of work. idle says that nothing is left for now.
	step func(ctx context.Context) (idle bool, err error)
}

// backoffMax bounds the pause after repeated failures of a job.
const backoffMax = time.Minute

// stepDeadline bounds one step, so that a job cannot hang its runner.
const stepDeadline = time.Minute

// runJob runs a job until ctx ends. A failing step is logged, counted, and
// retried with a pause that doubles up to backoffMax.
func runJob(ctx context.Context, j job, m *metrics, log *slog.Logger) error {
	failures := 0
	m.jobFailures.WithLabelValues(j.name) // starts at zero, so that an alert sees the first failure
	for ctx.Err() == nil {
		pause := j.every
		idle, err := runStep(ctx, j)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			failures++
			m.jobFailures.WithLabelValues(j.name).Inc()
			log.Warn("background job failed", "job", j.name, "failures", failures, "error", err)
			pause = backoff(j.every, failures)
		default:
			failures = 0
			m.jobSteps.WithLabelValues(j.name).Inc()
			switch {
			case !idle:
				pause = 0
			case j.throttle != nil && j.throttle() > 0:
				pause = min(pause, j.throttle())
			}
		}
		if conc.SleepOrWake(ctx, pause, j.wake) != nil {
			return nil
		}
	}
	return nil
}

func runStep(ctx context.Context, j job) (idle bool, err error) {
	ctx, cancel := context.WithTimeout(conc.WithTask(ctx, j.name), stepDeadline)
	defer cancel()
	return j.step(ctx)
}

// backoff is the pause after so many failures in a row.
func backoff(base time.Duration, failures int) time.Duration {
	return conc.Backoff(max(base, 100*time.Millisecond), backoffMax, failures-1)
}
