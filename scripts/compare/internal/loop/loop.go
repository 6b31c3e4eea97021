// Package loop sends the requests of the benchmarks. In a closed loop, each caller sends its next
// request as soon as it has a response. In an open loop, requests are due at a fixed rate, whatever
// the server does.
//
// Schedule.Run is the loop, and the other functions are its common uses. The loop never repeats a
// request: a benchmark that wants a retry makes it inside the request.
package loop

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// Schedule says when requests are due. The first request is due at once.
type Schedule struct {
	Callers int           // the most requests in flight
	Rate    float64       // requests a second; 0 is a closed loop
	Count   int64         // of requests; 0 is no limit
	Length  time.Duration // within which requests are due; 0 is no limit
	// DropBacklog ends an open loop on time. Otherwise a loop that has fallen behind goes on until it
	// has sent every request that was due.
	DropBacklog bool
}

// Request is one call of a loop.
type Request struct {
	Number int64     // from 0
	Caller int       // below Schedule.Callers; a caller has one request at a time
	Due    time.Time // in a closed loop, when the caller became free
}

// Run calls send for each request, until the schedule ends, ctx ends, or send fails. The end of the
// schedule does not cancel the requests in flight, which are often the slowest: Run waits for them.
//
// Run returns how many requests have succeeded. If the error is nil, their numbers have no gap.
func (s Schedule) Run(ctx context.Context, send func(context.Context, Request) error) (int64, error) {
	began := time.Now()
	var taken, succeeded atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for caller := range s.Callers {
		group.Go(func() error {
			for {
				r, ok := s.take(began, &taken)
				if !ok {
					return nil
				}
				r.Caller = caller
				if err := sleepUntil(ctx, r.Due); err != nil {
					return err
				}
				if err := send(ctx, r); err != nil {
					return err
				}
				succeeded.Add(1)
			}
		})
	}
	err := group.Wait()
	return succeeded.Load(), err
}

// take returns the next request, or false at the end of the schedule.
func (s Schedule) take(began time.Time, taken *atomic.Int64) (r Request, ok bool) {
	r.Due = time.Now()
	// The clock is read before a number is taken. Otherwise a caller could drop request 7 as too late
	// while another caller, which has read the clock earlier, sends request 8.
	endsByClock := s.Rate == 0 || s.DropBacklog
	if endsByClock && s.isOver(r.Due.Sub(began)) && taken.Load() > 0 {
		return r, false
	}
	r.Number = taken.Add(1) - 1
	if s.Count > 0 && r.Number >= s.Count {
		return r, false
	}
	if s.Rate == 0 {
		return r, true
	}
	offset := time.Duration(float64(r.Number) * float64(time.Second) / s.Rate)
	r.Due = began.Add(offset)
	return r, !s.isOver(offset)
}

func (s Schedule) isOver(elapsed time.Duration) bool { return s.Length > 0 && elapsed >= s.Length }

// sleepUntil sets no timer for a time that has passed, since the callers share the cores with the servers.
func sleepUntil(ctx context.Context, due time.Time) error {
	if wait := time.Until(due); wait > 0 {
		return servers.Sleep(ctx, wait)
	}
	return context.Cause(ctx)
}

// Each calls do for each number below count, in a closed loop of so many callers.
func Each(ctx context.Context, callers int, count int64, do func(ctx context.Context, caller int, number int64) error) error {
	if count <= 0 {
		return nil
	}
	_, err := Schedule{Callers: callers, Count: count}.Run(ctx, func(ctx context.Context, r Request) error {
		return do(ctx, r.Caller, r.Number)
	})
	return err
}

// Repeat calls do at least once, and until a time has passed. It returns how many calls have succeeded.
func Repeat(ctx context.Context, least time.Duration, do func(context.Context) error) (int64, error) {
	s := Schedule{Callers: 1, Length: max(least, time.Nanosecond)}
	return s.Run(ctx, func(ctx context.Context, _ Request) error { return do(ctx) })
}
