package transport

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
				lazy := &lazyContext{parent: parent, deadline: in(time.Second)}
				defer lazy.cancel()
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
					lazy.cancel()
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
