package tail

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// faultySource fails its follower's next read once it is armed.
type faultySource struct {
	*source
	armed atomic.Bool
	fail  func() error
}

func (s *faultySource) Changes(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error) {
	if s.armed.Swap(false) {
		return nil, s.fail()
	}
	return s.source.Changes(ctx, q)
}

func TestAPanicInAFollowerEndsItsReaders(t *testing.T) {
	for _, test := range []struct {
		fail      func() error
		recovered int
	}{
		{func() error { panic("planted") }, 1},
		{func() error { return panics.ErrRecovered }, 0}, // by the coordinator
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &faultySource{source: newSource(t), fail: test.fail}
			tailer, registry := newNode(t, s.source, nil)
			tailer.env.Source = s
			tailer.env.Panics = kit.Guard(t, panics.Tail, test.recovered)
			var readers sync.WaitGroup
			for range 2 {
				readers.Go(func() {
					if err := new(listener).listen(tailer, time.Minute); !errors.Is(err, panics.ErrRecovered) {
						t.Errorf("a reader ends with %v", err)
					}
				})
			}
			time.Sleep(10 * time.Second)
			s.armed.Store(true)
			readers.Wait()
			if used := kit.Metric(t, registry, "dunlin_tail_bound_used"); used != 0 {
				t.Errorf("%v permits are held", used)
			}

			next := new(listener)
			time.AfterFunc(5*time.Second, func() { s.write("s", "", 0) })
			if err := next.listen(tailer, 20*time.Second); err != nil || len(next.events) != 1 {
				t.Errorf("the next reader has %d events: %v", len(next.events), err)
			}
			tailer.Stop()
			tailer.Wait()
		})
	}
}
