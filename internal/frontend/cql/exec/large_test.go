package exec

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

func TestOneUserLeavesLargePlacesToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Executor{env: Env{Timeout: time.Second}, limiters: newLimiters(0)}
		of := func(user string) *call {
			return &call{Executor: e, ctx: t.Context(), session: &Session{Caller: login.Caller{Name: user}}}
		}
		for bytes, own := range map[int]int{2 * largeValues: 7, 2 * hugeValues: 1} {
			for i := range own + 1 {
				if err := of("hog").compute(bytes, time.Now()); (err == nil) != (i < own) {
					t.Fatalf("place %d for %d bytes: %v", i, bytes, err)
				}
			}
		}
		for range 100 {
			c := of("other")
			if err := errors.Join(c.grow(medium), c.grow(large), c.grow(huge), c.grow(large)); err != nil {
				t.Fatal(err)
			}
			c.shrink()
		}
		if err := of("other").compute(0, time.Now().Add(-1)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after its time: %v", err)
		}
	})
}

func TestNoUserGetsMoreThanHalfWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Executor{limiters: newLimiters(0)}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		got := map[string]chan *call{"hog": make(chan *call, 9), "other": make(chan *call, 9)}
		ask := func(name string, permits int) {
			for range permits {
				go func() {
					c := &call{Executor: e, ctx: ctx, session: &Session{Caller: login.Caller{Name: name}}}
					if c.growWithin(large, time.Minute) == nil {
						got[name] <- c
					}
				}()
				synctest.Wait()
			}
		}
		ask("hog", 6)
		ask("other", 2)
		for range 12 { // the hog asks again for each place that it gives back, just before the other does
			(<-got["hog"]).shrink()
			ask("hog", 1)
			ask("other", 1)
		}
		if hog, other := len(got["hog"]), len(got["other"]); hog != 4 || other != 4 {
			t.Errorf("%d and %d of 8", hog, other)
		}
	})
}

func TestAKeyspaceThatARequestNamesCountsInTheCache(t *testing.T) {
	s := &statement{keyspace: strings.Repeat("k", 60_000)}
	if s.last.Store(&planned{Plan: new(plan.Plan)}); weigh(s) < len(s.keyspace) {
		t.Error(weigh(s))
	}
}
