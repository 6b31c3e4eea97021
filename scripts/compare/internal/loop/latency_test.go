package loop

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// run follows a schedule on a fake clock. The server gets each request's number, from 1.
func run(t *testing.T, s Schedule, server func(ctx context.Context, n int64) error) (got Result) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		got = s.Measure(t.Context(), func(ctx context.Context) error { return server(ctx, requests.Add(1)) })
	})
	return got
}

func TestStallShowsInTheRequestsThatItDelays(t *testing.T) {
	got := run(t, Schedule{Rate: 100, Length: 10 * time.Second, Callers: 1}, func(_ context.Context, n int64) error {
		if n == 300 {
			time.Sleep(time.Second)
		}
		return nil
	})
	if len(got.Latencies) != 1000 || got.Failed+got.Unsent != 0 {
		t.Fatalf("%d requests, %d failed and %d unsent, want 1000 that succeed", len(got.Latencies), got.Failed, got.Unsent)
	}
	// The 100 requests that were due during the stall waited for 1000, 990, … 10 ms.
	for percent, want := range map[float64]time.Duration{50: 0, 99: 900 * time.Millisecond, 99.9: 990 * time.Millisecond, 100: time.Second} {
		if latency := got.Percentile(percent); latency != want {
			t.Errorf("p%g is %s, want %s", percent, latency, want)
		}
	}
}

func TestFastRefusalsCountAsSlow(t *testing.T) {
	refused := errors.New("overloaded")
	got := run(t, Schedule{Rate: 100, Length: time.Second, Callers: 4}, func(_ context.Context, n int64) error {
		if n%50 == 0 {
			return refused
		}
		return nil
	})
	if got.Failed != 2 || !errors.Is(got.Err, refused) || got.Percentile(98) != 0 || got.Percentile(99) != Limit {
		t.Errorf("%d failed with %v; p98 is %s and p99 %s", got.Failed, got.Err, got.Percentile(98), got.Percentile(99))
	}
}

func TestHungServerLeavesNoRequestUncounted(t *testing.T) {
	var sent atomic.Int64
	got := run(t, Schedule{Rate: 10, Length: time.Minute, Callers: 2}, func(ctx context.Context, _ int64) error {
		sent.Add(1)
		<-ctx.Done()
		return ctx.Err()
	})
	if len(got.Latencies) != 600 || got.Failed != sent.Load() || got.Unsent != 600-got.Failed || got.Unsent < 500 {
		t.Fatalf("%d requests, of which %d were sent, %d failed and %d are unsent", len(got.Latencies), sent.Load(), got.Failed, got.Unsent)
	}
	if got.Latencies[0] < Limit {
		t.Errorf("a request counts as %s", got.Latencies[0])
	}
}
