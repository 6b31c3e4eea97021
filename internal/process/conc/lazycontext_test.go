package conc

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestLazyContextEndsLikeARealOne, whether or not somebody waited on it before.
func TestLazyContextEndsLikeARealOne(t *testing.T) {
	for name, want := range map[string]error{"deadline": context.DeadlineExceeded, "parent": context.Canceled, "cancel": context.Canceled} {
		for _, awaited := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				parent, endParent := context.WithCancel(t.Context())
				defer endParent()
				lazy := WithLazyDeadline(parent, time.Now().Add(time.Second))
				defer lazy.Cancel()
				if lazy.Err() != nil || lazy.made != nil {
					t.Fatalf("%s: polling gave %v, and made %v", name, lazy.Err(), lazy.made)
				}
				ctx := context.Context(lazy)
				if awaited {
					child, cancel := context.WithCancel(lazy)
					defer cancel()
					ctx = child
				}
				switch name {
				case "deadline":
					time.Sleep(time.Second)
				case "parent":
					endParent()
				case "cancel":
					lazy.Cancel()
				}
				synctest.Wait()
				if err := ctx.Err(); err != want {
					t.Fatalf("%s, awaited %v: %v, want %v", name, awaited, err, want)
				}
				<-ctx.Done()
			})
		}
	}
}

// TestLazyContextsNest: the sooner deadline holds, whichever context has it.
func TestLazyContextsNest(t *testing.T) {
	for _, timeouts := range [][2]time.Duration{{time.Second, time.Minute}, {time.Minute, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			outer := WithLazyDeadline(t.Context(), start.Add(timeouts[0]))
			defer outer.Cancel()
			inner := WithLazyDeadline(outer, start.Add(timeouts[1]))
			defer inner.Cancel()
			if inner.Err() != nil || outer.made != nil {
				t.Fatalf("%v: polling gave %v, and made %v", timeouts, inner.Err(), outer.made)
			}
			deadline, _ := inner.Deadline()
			<-inner.Done()
			if deadline.Sub(start) != time.Second || time.Since(start) != time.Second || inner.Err() != context.DeadlineExceeded {
				t.Fatalf("%v: the deadline is in %s, and it ended after %s with %v", timeouts, deadline.Sub(start), time.Since(start), inner.Err())
			}
		})
	}
}
