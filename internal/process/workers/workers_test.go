package workers

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// These tests also rely on synctest, which fails a test that leaves a goroutine behind.

func (p *Pool) idle() (n int) {
	shards := *p.shards.Load()
	for i := range shards {
		n += len(shards[i].idle)
	}
	return n
}

func TestGoroutinesAreReused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		p.Open()
		defer p.Close()
		calls := 0
		for range 1000 {
			p.Go(func() { calls++ })
			synctest.Wait()
		}
		if idle := p.idle(); calls != 1000 || idle < 1 || idle > runtime.GOMAXPROCS(0) {
			t.Errorf("%d calls in turn left %d goroutines", calls, idle)
		}
	})
}

func TestNothingIsQueuedAndFewAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		p.Open()
		defer p.Close()
		limit := idlePerShard * runtime.GOMAXPROCS(0)
		var started atomic.Int64
		release := make(chan struct{})
		for range 4 * limit {
			p.Go(func() {
				started.Add(1)
				<-release
			})
		}
		synctest.Wait()
		if n := int(started.Load()); n != 4*limit {
			t.Errorf("%d of %d functions have started", n, 4*limit)
		}
		close(release)
		synctest.Wait()
		if idle := p.idle(); idle > limit {
			t.Errorf("%d goroutines are kept, the limit is %d", idle, limit)
		}
	})
}

func TestClosedPoolKeepsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		ran := make(chan struct{})
		signal := func() { ran <- struct{}{} }
		p.Go(signal) // before Open
		p.Open()
		p.Go(signal) // still running at Close
		p.Close()
		p.Go(signal) // after Close
		for range 3 {
			<-ran
		}
	})
}
