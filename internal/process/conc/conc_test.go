package conc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEnds(t *testing.T) {
	const never, s = time.Hour, time.Second
	for _, c := range []struct {
		name                string
		d, signal, deadline time.Duration
		took                time.Duration
		err                 error
	}{
		{"after its time", s, never, never, s, nil},
		{"at a signal", 2 * s, s, never, s, nil},
		{"with its context", 2 * s, never, s, s, context.DeadlineExceeded},
		{"at once without a time", 0, never, never, 0, nil},
		{"with an error, without a time, if its context has ended", -s, never, 0, 0, context.DeadlineExceeded},
		{"only at a signal, if it lasts forever", Forever, s, never, s, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			wake := make(chan struct{}, 1)
			time.AfterFunc(c.signal, func() { Signal(wake) })
			began := time.Now()
			err := SleepOrWake(ctx, c.d, wake)
			if took := time.Since(began); took != c.took || err != c.err {
				t.Errorf("%s: ended after %s with %v, want %s and %v", c.name, took, err, c.took, c.err)
			}
		})
	}
}

func TestPendingSignalsMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wake := make(chan struct{}, 1)
		Signal(wake)
		Signal(wake)
		for _, want := range []time.Duration{0, time.Second} {
			began := time.Now()
			err := SleepOrWake(t.Context(), time.Second, wake)
			if took := time.Since(began); took != want || err != nil {
				t.Errorf("slept for %s, want %s: %v", took, want, err)
			}
		}
	})
}

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	want := time.Second
	for retries := range 200 { // far past the overflow of a shift
		if got := Backoff(time.Second, time.Minute, retries); got != want {
			t.Errorf("after %d retries: %s, want %s", retries, got, want)
		}
		want = min(2*want, time.Minute)
	}
}

func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const s = time.Second
		want := func(what string, got, want time.Duration) {
			t.Helper()
			if got != want {
				t.Errorf("%s: %s, want %s", what, got, want)
			}
		}
		r := Rate{Burst: s}
		want("a first piece of any size", r.Spend(500, 100), 0)
		want("the next piece", r.Spend(100, 100), 4*s)
		r.Spend(-200, 100)
		want("after a refund", r.Owed(), 3*s)
		r.Spend(1000, 0)
		want("after bytes without a limit", r.Owed(), 3*s)
		want("a piece within its limit", r.SpendWithin(100, 100, Forever), 4*s)
		want("a piece beyond its limit", r.SpendWithin(1000, 100, 6*s), 6*s)
		want("a piece whose limit is below the debt", r.SpendWithin(100, 100, s), s)
		want("the debt of the others", r.Owed(), 6*s)
		time.Sleep(time.Hour)
		r.Spend(300, 100)
		want("after a rest, of which only the burst counts", r.Owed(), 2*s)
	})
}
