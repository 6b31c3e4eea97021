package soak

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	pauseMin = 50 * time.Millisecond
	pauseMax = 500 * time.Millisecond
	// refusalPatience is how long a request is repeated that gets nothing but refusals. One refusal,
	// as by a gateway without a route, must not end a run of days.
	refusalPatience = 30 * time.Second
)

// retry repeats a request until it succeeds, it keeps being refused, or patience or ctx ends.
func retry(ctx context.Context, patience time.Duration, request func() error) error {
	began := time.Now()
	var refusedSince time.Time
	for failures := 0; ; failures++ {
		err := request()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case time.Since(began) >= patience:
			return fmt.Errorf("no success within --patience %s: %w", units.FormatDuration(patience), err)
		case !isRefusal(err):
			refusedSince = time.Time{}
		case refusedSince.IsZero():
			refusedSince = time.Now()
		case time.Since(refusedSince) >= refusalPatience:
			return err
		}
		if err := conc.Sleep(ctx, conc.Backoff(pauseMin, pauseMax, failures)); err != nil {
			return err
		}
	}
}

// isRefusal reports an error that blames the request, and not the state of the cluster.
func isRefusal(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && !p.Retryable() && (p.Status < http.StatusInternalServerError || p.Status == http.StatusNotImplemented)
}

// isNotFound reports a node's 404. That of a gateway says nothing about the data.
func isNotFound(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Type == "urn:dunlin:problem:not-found"
}

// every repeats a step, with a pause before each, until the step fails or ctx ends.
func every(ctx context.Context, pause time.Duration, step func() error) error {
	for {
		if err := conc.Sleep(ctx, pause); err != nil {
			return err
		}
		if err := step(); err != nil {
			return err
		}
	}
}

// alongside runs a job, and runs helpers until the job has returned. The first result of any of
// them ends the others, and is returned. A helper returns only with an error.
func alongside(ctx context.Context, job func(context.Context) error, helpers ...func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan error)
	for _, task := range append(helpers, job) {
		go func() { results <- task(ctx) }()
	}
	first := <-results
	cancel()
	for range helpers {
		<-results
	}
	return first
}
