package loop

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSchedules(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name     string
		schedule Schedule
		service  time.Duration // of each request
		requests int64
		lastDue  time.Duration
		took     time.Duration
	}{
		{"closed, by count", Schedule{Callers: 4, Count: 10}, 100 * ms, 10, 200 * ms, 300 * ms},
		{"closed, by length", Schedule{Callers: 2, Length: time.Second}, 300 * ms, 8, 900 * ms, 1200 * ms},
		{"open", Schedule{Callers: 4, Rate: 10, Length: time.Second}, 250 * ms, 10, 900 * ms, 1150 * ms},
		{"open, by count", Schedule{Callers: 4, Rate: 10, Count: 3}, ms, 3, 200 * ms, 201 * ms},
		{"open, slower than its length", Schedule{Callers: 4, Rate: 0.1, Length: time.Second}, ms, 1, 0, ms},
		{"open, behind", Schedule{Callers: 1, Rate: 10, Length: time.Second}, 300 * ms, 10, 900 * ms, 3000 * ms},
		{"open, dropping its backlog", Schedule{Callers: 1, Rate: 10, Length: time.Second, DropBacklog: true}, 300 * ms, 4, 300 * ms, 1200 * ms},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				var sent []Request
				busy := make([]atomic.Bool, c.schedule.Callers)
				began := time.Now()
				count, err := c.schedule.Run(t.Context(), func(ctx context.Context, r Request) error {
					if busy[r.Caller].Swap(true) || time.Now().Before(r.Due) {
						t.Errorf("%+v is early, or its caller has another request", r)
					}
					defer busy[r.Caller].Store(false)
					time.Sleep(c.service)
					mu.Lock()
					defer mu.Unlock()
					sent = append(sent, r)
					return ctx.Err()
				})
				if took := time.Since(began); err != nil || count != c.requests || int64(len(sent)) != count || took != c.took {
					t.Fatalf("%d of %d requests succeeded in %s (%v), want %d in %s", count, len(sent), took, err, c.requests, c.took)
				}
				slices.SortFunc(sent, func(a, b Request) int { return int(a.Number - b.Number) })
				for i, r := range sent {
					if r.Number != int64(i) {
						t.Fatalf("request %d has the number %d", i, r.Number)
					}
				}
				if due := sent[count-1].Due.Sub(began); due != c.lastDue {
					t.Errorf("the last request was due after %s, want %s", due, c.lastDue)
				}
			})
		})
	}
}

func TestFailureCancelsTheOtherCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		var calls atomic.Int64
		err := Each(t.Context(), 3, 100, func(ctx context.Context, _ int, number int64) error {
			calls.Add(1)
			if number == 2 {
				time.Sleep(time.Second)
				return refused
			}
			<-ctx.Done()
			return nil
		})
		if !errors.Is(err, refused) || calls.Load() != 3 {
			t.Errorf("%d calls ended with %v, want 3 and the refusal", calls.Load(), err)
		}
	})
}

func TestInterruptedLoopFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, rate := range []float64{0, 0.5} {
			ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
			defer cancel()
			_, err := Schedule{Callers: 2, Rate: rate}.Run(ctx, func(context.Context, Request) error {
				time.Sleep(time.Second)
				return nil
			})
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("the loop at the rate %g ended with %v", rate, err)
			}
		}
	})
}

func TestEachOfNothingMakesNoCall(t *testing.T) {
	err := Each(t.Context(), 4, 0, func(context.Context, int, int64) error { return errors.New("a call was made") })
	if err != nil {
		t.Error(err)
	}
}

// The clock is real, because a fake one would not pass the end before the first call.
func TestRepeatCallsAtLeastOnce(t *testing.T) {
	calls, err := Repeat(t.Context(), 0, func(context.Context) error {
		time.Sleep(time.Millisecond)
		return nil
	})
	if calls != 1 || err != nil {
		t.Errorf("%d calls (%v), want 1", calls, err)
	}
}
