package replica

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestQueriesKeepTheirShare(t *testing.T) {
	const call, period = 10 * time.Millisecond, 2 * time.Minute
	for writesWait, want := range map[bool]float64{false: 1.5, true: 1.5 / writesWaitDivisor} {
		synctest.Test(t, func(t *testing.T) {
			share := newQueryShare(25, 6)
			var calls, running, crowded atomic.Int64
			var lanes sync.WaitGroup
			end := time.Now().Add(period)
			for range 2*queryWaitersMax + 16 { // more than the queue of two permits has room for
				lanes.Go(func() {
					for time.Now().Before(end) {
						lease := share.enter(t.Context())
						if lease == nil {
							crowded.Add(1)
							time.Sleep(call)
							continue
						}
						if n := running.Add(1); n > 2 {
							t.Errorf("%d calls run at once", n)
						}
						time.Sleep(call)
						calls.Add(1)
						running.Add(-1)
						lease.Close()
						time.Sleep(share.charge(call, writesWait))
					}
				})
			}
			time.Sleep(period / 2)
			if pause := share.charge(100*time.Microsecond, writesWait); pause > 50*time.Millisecond {
				t.Errorf("a small query waits %s", pause)
			}
			lanes.Wait()
			if cores := float64(calls.Load()) * call.Seconds() / period.Seconds(); cores < 0.95*want || cores > 1.05*want || crowded.Load() == 0 {
				t.Errorf("queries have used %.2f cores, want %.2f; %d calls found the replica crowded", cores, want, crowded.Load())
			}
		})
	}
}

func TestQueryCallsWaitInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		share := newQueryShare(25, 4)
		registry := prometheus.NewRegistry()
		registry.MustRegister(share.collector())
		first := share.enter(t.Context())
		served := make(chan int, queryWaitersMax)
		for i := range queryWaitersMax {
			go func() {
				lease := share.enter(t.Context())
				served <- i
				lease.Close()
			}()
			synctest.Wait()
		}
		if share.enter(t.Context()) != nil {
			t.Fatal("a call has entered a full queue")
		}
		const queue = "running and waiting query calls"
		used := kit.Metric(t, registry, "dunlin_replica_bound_used", queue)
		refused := kit.Metric(t, registry, "dunlin_replica_bound_refused_total", queue)
		if used != 1+queryWaitersMax || refused != 1 {
			t.Errorf("the metrics show %v calls and %v refusals", used, refused)
		}
		first.Close()
		for want := range queryWaitersMax {
			if got := <-served; got != want {
				t.Errorf("call %d was served in place of call %d", got, want)
			}
		}
	})
}
