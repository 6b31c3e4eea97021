package coordinator

import (
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// slowWrite is a write that ends when it is given up.
type slowWrite struct {
	openWrites
	a             *admission
	held, givenUp int
}

func (s *slowWrite) Hold()   { s.held++ }
func (s *slowWrite) GiveUp() { s.givenUp++; s.a.EndWrites(&s.openWrites) }

// newSlowWrite admits a write and answers it at some time.
func newSlowWrite(t *testing.T, a *admission, bytes int64, at time.Time) *slowWrite {
	t.Helper()
	s := &slowWrite{a: a, openWrites: openWrites{writes: 1, bytes: bytes}}
	s.waiter = s
	if err := a.BeginWrite(bytes, at); err != nil {
		t.Fatal(err)
	}
	a.AnswerWrites(&s.openWrites, at)
	return s
}

// TestStragglersAreGivenUp when they are too many or too old, the oldest first, before
// a write is refused for them.
func TestStragglersAreGivenUp(t *testing.T) {
	a := newAdmission(admissionLimits{InFlightBytes: 100, StragglerBytes: 50, Patience: time.Second, Reads: 1})
	now := time.Now()
	first, second, third := newSlowWrite(t, a, 20, now), newSlowWrite(t, a, 20, now), newSlowWrite(t, a, 20, now)
	a.EndWrites(&second.openWrites) // all its replicas have answered
	fourth := newSlowWrite(t, a, 20, now)
	for i, test := range []struct {
		at   time.Duration
		want [4]int
	}{
		{0, [4]int{1, 0, 0, 0}},               // 60 bytes of 50
		{time.Second, [4]int{1, 0, 0, 0}},     // 40, and young enough
		{time.Second + 1, [4]int{1, 0, 1, 1}}, // too old
		{time.Second + 1, [4]int{1, 0, 1, 1}}, // nothing is left
	} {
		w := openWrites{writes: 1, bytes: 1}
		if err := a.BeginWrite(1, now.Add(test.at)); err != nil {
			t.Fatal(err)
		}
		a.AnswerWrites(&w, now.Add(test.at))
		a.EndWrites(&w)
		if got := [4]int{first.givenUp, second.givenUp, third.givenUp, fourth.givenUp}; got != test.want || first.held != first.givenUp {
			t.Errorf("write %d: given up %v, want %v", i, got, test.want)
		}
	}
	if inFlight, straggling, _ := a.Load(); inFlight != 0 || straggling != 0 {
		t.Errorf("load %d, %d", inFlight, straggling)
	}
}

func TestAdmissionBounds(t *testing.T) {
	a := newAdmission(admissionLimits{InFlightBytes: 100, StragglerBytes: 50, Patience: time.Second, Reads: 2})
	now := time.Now()
	overloaded := func(err error) {
		t.Helper()
		var over *quorum.OverloadedError
		if !errors.As(err, &over) || !over.Local || over.RetryAfter <= 0 {
			t.Fatalf("error %v, want a local *quorum.OverloadedError", err)
		}
	}
	admitted := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	large := openWrites{writes: 1, bytes: 1000, waiter: deaf{}}
	admitted(a.BeginWrite(1000, now)) // alone, whatever its size
	overloaded(a.BeginWrite(1, now))
	a.AnswerWrites(&large, now)
	overloaded(a.BeginWrite(1, now)) // what waits is over the bound, and cannot be given up
	a.EndWrites(&large)
	admitted(a.BeginWrite(60, now))
	admitted(a.BeginWrite(40, now))
	overloaded(a.BeginWrite(1, now))
	admitted(a.BeginRead())
	admitted(a.BeginRead())
	overloaded(a.BeginRead())
	a.EndRead()
	admitted(a.BeginRead())
	if inFlight, straggling, reads := a.Load(); inFlight != 100 || straggling != 0 || reads != 2 {
		t.Fatalf("load %d, %d, %d", inFlight, straggling, reads)
	}
}

// deaf is a straggler whose replicas are about to be heard.
type deaf struct{}

func (deaf) Hold()   {}
func (deaf) GiveUp() {}

func TestAdmissionDrains(t *testing.T) {
	a := newAdmission(admissionLimits{InFlightBytes: 100, StragglerBytes: 100, Reads: 10})
	w := openWrites{writes: 2, bytes: 20}
	now := time.Now()
	drained := func() bool {
		select {
		case <-a.Drained():
			return true
		default:
			return false
		}
	}
	if err := errors.Join(a.BeginWrite(10, now), a.BeginWrite(10, now), a.BeginRead()); err != nil {
		t.Fatal(err)
	}
	a.BeginTask()
	a.Stop()
	a.Stop()
	if !errors.Is(a.BeginWrite(1, now), ErrStopping) || !errors.Is(a.BeginRead(), ErrStopping) {
		t.Fatal("work is admitted after stop")
	}
	a.AnswerWrites(&w, now)
	a.EndRead()
	a.EndTask()
	if drained() {
		t.Fatal("drained while a write waits for stragglers")
	}
	a.EndWrites(&w)
	if !drained() {
		t.Fatal("not drained after the last has ended")
	}
	idle := newAdmission(admissionLimits{InFlightBytes: 100, StragglerBytes: 100, Reads: 10})
	idle.Stop()
	<-idle.Drained()
}

// TestAdmissionUnderContention: the limits hold, and Drained is closed once, after the last has ended.
func TestAdmissionUnderContention(t *testing.T) {
	const limit = 3
	a := newAdmission(admissionLimits{InFlightBytes: limit, StragglerBytes: 100, Patience: time.Hour, Reads: limit})
	var reads, writes, admitted atomic.Int64
	hold := func(held *atomic.Int64) {
		if n := held.Add(1); n > limit {
			t.Errorf("%d are admitted, the limit is %d", n, limit)
		}
		if admitted.Add(1) == 5000 {
			a.Stop()
		}
		runtime.Gosched()
		select {
		case <-a.Drained():
			t.Error("drained while work is open")
		default:
		}
		held.Add(-1)
	}
	var callers sync.WaitGroup
	for range 16 {
		callers.Go(func() {
			for err := error(nil); !errors.Is(err, ErrStopping); runtime.Gosched() {
				if a.BeginRead() == nil {
					hold(&reads)
					a.EndRead()
				}
				if err = a.BeginWrite(1, time.Now()); err == nil {
					hold(&writes)
					w := openWrites{writes: 1, bytes: 1}
					a.AnswerWrites(&w, time.Now())
					a.EndWrites(&w)
				}
			}
		})
	}
	callers.Wait()
	<-a.Drained()
	if inFlight, straggling, reads := a.Load(); inFlight != 0 || straggling != 0 || reads != 0 {
		t.Errorf("load %d, %d, %d", inFlight, straggling, reads)
	}
}

// queueWrite starts a write that waits for up to half a minute, and returns where its outcome arrives.
func queueWrite(t *testing.T, a *admission, bytes int64) chan error {
	outcome := make(chan error, 1)
	go func() {
		_, err := a.AwaitWrite(t.Context(), bytes, time.Now(), time.Now().Add(time.Minute))
		outcome <- err
	}()
	synctest.Wait()
	return outcome
}

func TestQueuedWritesAreAdmittedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAdmission(admissionLimits{InFlightBytes: 100, StragglerBytes: 1000, Patience: time.Hour})
		writes := []chan error{queueWrite(t, a, 60), queueWrite(t, a, 100), queueWrite(t, a, 10), queueWrite(t, a, 10)}
		admitted := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			for i, outcome := range writes {
				if got := len(outcome) == 1; got != (i < want) {
					t.Fatalf("%s: write %d admitted: %v", when, i, got)
				}
			}
		}
		admitted("the small ones would fit, but came later", 1)
		a.CancelWrite(60)
		admitted("after a cancellation", 2)
		a.AnswerWrites(&openWrites{writes: 1, bytes: 100}, time.Now())
		admitted("after a response", 4)
		for _, outcome := range writes {
			if err := <-outcome; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestQueuedWritesDoNotWaitForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 16 << 20
		a := newAdmission(admissionLimits{InFlightBytes: size, StragglerBytes: size, Patience: 3 * time.Second})
		ends := func(what string, outcome chan error, want time.Duration) error {
			t.Helper()
			start := time.Now()
			err := <-outcome
			if took := time.Since(start).Round(time.Millisecond); took != want {
				t.Errorf("%s: %v after %s, want %s", what, err, took, want)
			}
			return err
		}
		straggler := newSlowWrite(t, a, size, time.Now())
		time.Sleep(time.Second)
		if err := ends("behind a straggler", queueWrite(t, a, size), 2*time.Second); err != nil || straggler.givenUp != 1 {
			t.Errorf("%v, the straggler was given up %d times", err, straggler.givenUp)
		}
		err := ends("behind a write in flight", queueWrite(t, a, size), 30*time.Second)
		if over, ok := errors.AsType[*quorum.OverloadedError](err); !ok || !over.Local {
			t.Errorf("%v, want overload of this node", err)
		}
		first, second := queueWrite(t, a, size), queueWrite(t, a, size)
		a.Stop()
		for _, outcome := range []chan error{first, second} {
			if err := ends("at a stop", outcome, 0); !errors.Is(err, ErrStopping) {
				t.Error(err)
			}
		}
	})
}
