package watchdog

import (
	"testing"
	"testing/synctest"
	"time"
)

const hedgeDelay = 2 * time.Millisecond

// standby reports when it takes over, and needs a second for that.
type standby chan time.Time

func (s standby) TakeOver(time.Time) {
	s <- time.Now()
	time.Sleep(time.Second)
}

func newCall() (*Call, standby) {
	s := make(standby, 2)
	return &Call{Standby: s, Start: time.Now(), Deadline: time.Now().Add(time.Minute), HedgeDelay: hedgeDelay}, s
}

// admits tries a call that takes no time.
func admits(w *Watchdog) bool {
	c, _ := newCall()
	return w.Begin(c) && w.End(c, 0) == nil
}

func TestAnOverdueCallStopsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(100 * callsPerShard) // the other calls are rarely in the same shard
		stuck, _ := newCall()
		w.Begin(stuck)
		time.Sleep(hedgeDelay)
		if !admits(w) {
			t.Error("a call is refused although none is overdue")
		}
		for _, wait := range []time.Duration{1, time.Hour} { // before the takeover, and after it
			time.Sleep(wait)
			if admits(w) {
				t.Errorf("a call is admitted beside one that has run for %s", time.Since(stuck.Start))
			}
		}
	})
}

func TestManyLateCallsStopOthers(t *testing.T) {
	const calls = 100_000
	// One in so many admitted calls is late.
	for every, want := range map[int][2]int{1: {calls / 200, calls / 100}, 10: {calls / 20, calls / 10}, 200: {calls, calls}} {
		synctest.Test(t, func(t *testing.T) {
			w := New(10)
			c, _ := newCall()
			admitted := 0
			for range calls {
				if !w.Begin(c) {
					continue
				}
				admitted++
				took := hedgeDelay
				if admitted%every == 0 {
					took++
				}
				_ = w.End(c, took)
			}
			if admitted < want[0] || admitted > want[1] {
				t.Errorf("with one late call in %d, %d of %d are admitted, want %v", every, admitted, calls, want)
			}
		})
	}
}

func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(1)
		hurried, _ := newCall()
		hurried.Deadline = hurried.Start.Add(Patience)
		slow, _ := newCall()
		slow.HedgeDelay = 2 * Patience
		if w.Begin(hurried) || w.Begin(slow) {
			t.Error("a call is admitted whose standby would come too late, or too early")
		}
		c, _ := newCall()
		if !w.Begin(c) || admits(w) || w.End(c, 0) != nil || !admits(w) {
			t.Error("the limit is not one call at a time")
		}
	})
}

// Each stuck call is taken over once, after exactly Patience, whenever the timer was set.
func TestStuckCallsAreTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(10)
		quick, unused := newCall()
		w.Begin(quick)
		_ = w.End(quick, 0)
		time.Sleep(Patience / 2)
		var calls []*Call
		for range 3 {
			c, _ := newCall()
			if !w.Begin(c) {
				t.Fatal("a call is refused")
			}
			calls = append(calls, c)
			time.Sleep(hedgeDelay / 2)
		}
		time.Sleep(Patience)
		for _, c := range calls {
			err := w.End(c, time.Since(c.Start))
			s := c.Standby.(standby)
			if err != ErrTakenOver || len(s) != 1 {
				t.Fatalf("End gives %v after %d takeovers", err, len(s))
			}
			began := <-s
			if began.Sub(c.Start) != Patience || time.Since(began) < time.Second {
				t.Errorf("the standby began after %s, and End returned %s later", began.Sub(c.Start), time.Since(began))
			}
		}
		if len(unused) > 0 {
			t.Error("a call that had ended was taken over")
		}
	})
}
