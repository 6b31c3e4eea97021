package elastic

import (
	"fmt"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// simulated is a Worker in virtual time, each of whose waits takes the same time.
type simulated struct {
	*Worker
	waits int
}

func simulate(backlog float64, each time.Duration) *simulated {
	s := &simulated{Worker: NewWorker(func() float64 { return backlog })}
	s.busy = func() bool { return true }
	s.wait = func() {
		s.waits++
		time.Sleep(each)
	}
	return s
}

// work works for so long, at a microsecond a row.
func (s *simulated) work(d time.Duration) {
	for range d / (8 * time.Microsecond) {
		time.Sleep(8 * time.Microsecond)
		s.Did(8)
	}
}

func TestShareOfABusyNodeFollowsTheBacklog(t *testing.T) {
	for backlog, want := range map[float64]float64{0: 0.2, 0.25: 0.4, 0.5: 0.6, 1: 1, 7: 1} {
		t.Run(fmt.Sprint(backlog), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const work = 500 * time.Millisecond
				s := simulate(backlog, waitMax)
				began := time.Now()
				s.work(work)
				took := time.Since(began)
				if s.Waited() != took-work {
					t.Errorf("the Worker reports waits of %s, want %s", s.Waited(), took-work)
				}
				if share := work.Seconds() / took.Seconds(); math.Abs(share-want) > 0.02 {
					t.Errorf("the Worker ran %.2f of the time, want %.2f", share, want)
				}
			})
		})
	}
}

func TestSlicesAreShortOnlyWhileOthersTakeTheProcessor(t *testing.T) {
	for each, slice := range map[time.Duration]time.Duration{10 * time.Microsecond: sliceIdle, 400 * time.Microsecond: sliceMin} {
		synctest.Test(t, func(t *testing.T) {
			s := simulate(0, each)
			s.work(100 * slice)
			if s.waits < 90 || s.waits > 103 {
				t.Errorf("with waits of %s: %d waits in 100 times %s", each, s.waits, slice)
			}
		})
	}
}

func TestShortWorkNeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := simulate(0, waitMax)
		time.Sleep(time.Hour) // before the work begins
		s.work(sliceMin)
		if s.waits > 0 {
			t.Errorf("%d waits", s.waits)
		}
	})
}

func TestWorkWaitsOnlyWhileRequestsArrive(t *testing.T) {
	defer func(was time.Time) { origin = was }(origin)
	defer lastRequest.Store(0)
	synctest.Test(t, func(t *testing.T) {
		origin = time.Now().Add(-idleAfter)
		s := simulate(0, time.Millisecond)
		s.busy = requestsArrive
		waitsOf := func() int {
			s.waits = 0
			s.work(10 * sliceIdle)
			return s.waits
		}
		before := waitsOf()
		NoteRequest()
		during := waitsOf()
		time.Sleep(idleAfter)
		if after := waitsOf(); before > 0 || during == 0 || after > 0 {
			t.Errorf("%d waits before a request, %d right after it, and %d a second later", before, during, after)
		}
	})
}

func TestALongWaitBuysLittleTime(t *testing.T) {
	if slice := nextSlice(sliceMin, time.Hour, math.Nextafter(1, 0)); slice != sliceMax {
		t.Errorf("the next slice is %s", slice)
	}
}

// BenchmarkAwaitIdle is what giving way costs where nobody takes the processor.
func BenchmarkAwaitIdle(b *testing.B) {
	for b.Loop() {
		awaitIdle()
	}
}

func TestWorkersShareAPartOfTheQuota(t *testing.T) {
	// With a full backlog, only the kernel holds the two Workers back.
	for backlog, want := range map[float64]float64{0: 0.25, 0.5: 0.375, 1: 2} {
		synctest.Test(t, func(t *testing.T) {
			const work = 200 * time.Millisecond
			shared := newQuota(0.5)
			began := time.Now()
			var both sync.WaitGroup
			for range 2 {
				s := simulate(backlog, 0)
				s.quota = shared
				both.Go(func() { s.work(work) })
			}
			both.Wait()
			if cores := 2 * work.Seconds() / time.Since(began).Seconds(); math.Abs(cores-want) > 0.02 {
				t.Errorf("with a backlog of %v, the Workers used %.3f cores, want %v", backlog, cores, want)
			}
		})
	}
}
