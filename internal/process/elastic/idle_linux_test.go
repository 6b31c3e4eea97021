package elastic

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
)

// TestARequestThatHasArrivedRunsNext has one processor, which a Worker would keep until the scheduler's
// next tick. With runtime.Gosched in place of the poller, a request waits for thousands of calls.
func TestARequestThatHasArrivedRunsNext(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var served atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for request := make([]byte, 1); ; served.Add(1) {
			if _, err := r.Read(request); err != nil {
				return
			}
		}
	}()

	const requests = 50
	calls := 0
	for sent := int64(1); sent <= requests; sent++ {
		if _, err := w.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		for ; served.Load() < sent; calls++ {
			awaitIdle()
		}
	}
	_ = w.Close()
	<-done
	_ = r.Close()
	// The poller finds the request and the Worker together, so the Worker may run once more first.
	if calls > 10*requests {
		t.Errorf("%d requests were served after %d calls", requests, calls)
	}
}

// TestAWaitEndsOnABusyProcessor would hang if a Worker could starve.
func TestAWaitEndsOnABusyProcessor(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var stop atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for !stop.Load() {
			runtime.Gosched()
		}
	}()
	for range 5 {
		if !parkInPoller() {
			t.Error("the goroutine did not park")
		}
	}
	stop.Store(true)
	<-done
}
