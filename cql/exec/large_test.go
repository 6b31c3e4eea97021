package exec

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/cql/plan"
	"github.com/dunlindb/dunlin/login"
)

func TestOneUserLeavesLargePlacesToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Executor{env: Env{Timeout: time.Second}, large: make(chan struct{}, largePlaces)}
		of := func(user string) *call {
			return &call{Executor: e, ctx: t.Context(), session: &Session{Caller: login.Caller{Name: user}}}
		}
		for i := range largePlaces {
			if err := of("hog").compute(2*largeValues, time.Now()); (err == nil) != (i < userPlaces) {
				t.Fatalf("place %d: %v", i, err)
			}
		}
		for range largePlaces {
			c := of("other")
			if err := c.grow(); err != nil {
				t.Fatal(err)
			}
			c.shrink()
		}
		if err := of("other").compute(0, time.Now().Add(-1)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after its time: %v", err)
		}
	})
}

func TestAKeyspaceThatARequestNamesCountsInTheCache(t *testing.T) {
	s := &statement{keyspace: strings.Repeat("k", 60_000)}
	if s.last.Store(&planned{Plan: new(plan.Plan)}); weigh(s) < len(s.keyspace) {
		t.Error(weigh(s))
	}
}
