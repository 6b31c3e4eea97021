package usage

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

const testRate = 100_000

// countingPermits counts the requests that are suspended.
type countingPermits struct{ atomic.Int64 }

func (p *countingPermits) Suspend() bool { p.Add(1); return true }
func (p *countingPermits) Resume() error { p.Add(-1); return nil }

type fixture struct {
	*Account
	rate    atomic.Int64
	permits countingPermits
}

func inVirtualTime(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := new(fixture)
		f.rate.Store(testRate)
		meter, err := NewMeter(nil, func(string) (int64, bool) { return f.rate.Load(), true })
		if err != nil {
			t.Fatal(err)
		}
		f.Account = meter.Account("tugs")
		test(t, f)
	})
}

func (f *fixture) write(estimate, bytes int) error {
	w := f.NewWrite()
	defer w.Close()
	if err := w.Admit(context.Background(), int64(estimate), &f.permits); err != nil {
		return err
	}
	time.Sleep(time.Millisecond)
	w.Charge(1, bytes)
	return nil
}

// Whatever the sizes, the estimates and the number of clients, a user gets its rate and no more.
func TestUsersGetTheirRate(t *testing.T) {
	const seconds = 200
	for seed := range uint64(12) {
		inVirtualTime(t, func(t *testing.T, f *fixture) {
			clients := []int{1, 3, 20}[seed%3]
			largest := []int{testRate / 10, testRate / 2, testRate, 5 * testRate}[seed/3]
			end := time.Now().Add(seconds * time.Second)
			var written atomic.Int64
			var running sync.WaitGroup
			for client := range uint64(clients) {
				running.Go(func() {
					draw := rand.New(rand.NewPCG(seed, client))
					for time.Now().Before(end) {
						bytes, began := 1+draw.IntN(largest), time.Now()
						err := f.write([]int{-1, bytes / 10, bytes, 3 * bytes}[draw.IntN(4)], bytes)
						if waited := time.Since(began) - time.Millisecond; waited > MaxWait {
							t.Errorf("seed %d: a request waited %s", seed, waited)
						}
						if refusal, ok := errors.AsType[*LimitError](err); ok {
							time.Sleep(time.Duration(refusal.RetryAfter) * time.Second)
						} else {
							written.Add(int64(bytes))
						}
					}
				})
			}
			running.Wait()
			least, most := seconds*testRate*95/100, (seconds+3)*testRate+clients*largest
			if got := int(written.Load()); got < least || got > most {
				t.Errorf("seed %d: %d bytes were written, want %d to %d", seed, got, least, most)
			}
		})
	}
}

func TestALargeRequestPassesAndIsPaidAfterward(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fixture) {
		if err := f.write(61*testRate, 61*testRate); err != nil {
			t.Fatal(err)
		}
		refusal, ok := errors.AsType[*LimitError](f.write(1, 1))
		if !ok || refusal.RetryAfter != 60 {
			t.Fatalf("the next request got %v", refusal)
		}
		time.Sleep(time.Minute)
		if err := f.write(1, 1); err != nil {
			t.Errorf("after Retry-After: %v", err)
		}
	})
}

func TestWaitingRequestsAreLimited(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fixture) {
		_ = f.write(1, 60*testRate)
		var running sync.WaitGroup
		for range 2 * maxWaiting {
			running.Go(func() { _ = f.write(1, 1) })
		}
		synctest.Wait()
		suspended := f.permits.Load()
		running.Wait()
		if suspended != maxWaiting || f.permits.Load() != 0 {
			t.Errorf("%d requests waited, and %d were not resumed", suspended, f.permits.Load())
		}
	})
}

func TestAChangedLimitEndsTheWaitOfAStream(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fixture) {
		w := f.NewWrite()
		w.Charge(1, 3600*testRate)
		if _, err := w.Pace(t.Context(), time.Minute, &f.permits); !errors.As(err, new(*LimitError)) {
			t.Errorf("a stream with a minute of patience got %v", err)
		}
		began := time.Now()
		time.AfterFunc(10*time.Second, func() { f.rate.Store(2 * testRate) })
		_, err := w.Pace(t.Context(), conc.Forever, &f.permits)
		if waited := time.Since(began); err != nil || waited.Truncate(time.Second) != 10*time.Second {
			t.Errorf("%v after %s", err, waited)
		}
	})
}

func TestBodiesOfUnknownSizeAreSpacedOut(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fixture) {
		results := make(chan error, 100)
		for range cap(results) {
			go func() {
				w := f.NewWrite()
				results <- w.Admit(t.Context(), -1, &f.permits)
			}()
		}
		admitted, retryAfters := 0, map[int]bool{}
		for range cap(results) {
			if refusal, ok := errors.AsType[*LimitError](<-results); ok {
				retryAfters[refusal.RetryAfter] = true
			} else {
				admitted++
			}
		}
		if admitted == 0 || admitted > 10 || len(retryAfters) < 3 {
			t.Errorf("%d requests were admitted, and the others retry after %v", admitted, retryAfters)
		}
	})
}

// stream writes as much as Pace allows, until ctx ends.
func (f *fixture) stream(ctx context.Context, w *Write) {
	defer w.Close()
	for ctx.Err() == nil {
		bytes, _ := w.Pace(ctx, conc.Forever, &f.permits)
		w.Charge(1, int(bytes))
	}
}

func TestManyStreamsLeaveTurnsForOtherWrites(t *testing.T) {
	for _, deferred := range []bool{false, true} {
		inVirtualTime(t, func(t *testing.T, f *fixture) {
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			for range 30 {
				w := f.NewWrite()
				if deferred {
					w.Charge(1, testRate/10)
					w.DeferDebt()
				}
				running.Go(func() { f.stream(ctx, &w) })
			}
			time.Sleep(15 * time.Second)
			if err := f.write(1, 1); err != nil {
				t.Errorf("deferred debt %t: %v", deferred, err)
			}
			cancel()
			running.Wait()
			if left := f.streams.Load(); left != 0 {
				t.Errorf("%d streams are still counted", left)
			}
		})
	}
}

func TestLabelsAreCapped(t *testing.T) {
	registry, users := prometheus.NewPedanticRegistry(), map[string]bool{}
	meter, err := NewMeter(registry, func(user string) (int64, bool) { return 0, users[user] })
	if err != nil {
		t.Fatal(err)
	}
	query := func(user string) {
		users[user] = true
		meter.Account(user).RecordQuery(10, time.Second)
	}
	for i := range maxLabels + 7 {
		query(fmt.Sprint("user", i))
	}
	delete(users, "user0")
	query("successor")

	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	examined := map[string]float64{}
	for _, family := range families {
		if len(family.Metric) != maxLabels+2 {
			t.Errorf("%s has %d series", family.GetName(), len(family.Metric))
		}
		for _, series := range family.Metric {
			if family.GetName() == "dunlin_user_query_examined_events_total" {
				examined[series.Label[0].GetValue()] = series.Counter.GetValue()
			}
		}
	}
	if examined[otherLabel] != 70 || examined["successor"] != 10 || examined["user0"] != 0 {
		t.Errorf("events examined: %v", examined)
	}
}
