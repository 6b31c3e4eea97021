package sim

import (
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// awaitEnd only reads the list of erasures, and so runs no check with the query.
func (s leakStory) awaitEnd(plan api.EventErasure, want string) {
	s.t.Helper()
	var all []api.Erasure
	s.await("the end of the erasure", func() bool {
		all, _ = s.api.Erasures(s.t.Context(), api.ErasureFilter{At: plan.Began}) // a starting node refuses
		return len(all) == 1 && all[0].State != api.ErasureRunning
	})
	if all[0].State != want {
		s.t.Errorf("the erasure ends as %s, want %s", all[0].State, want)
	}
}

// TestErasureByAQueryDoubtsItsDeletes: a sole replica that crashes may lose deletes until it has stored the
// erasure's record, and a table that takes the name may have events that the erasure has never seen.
func TestErasureByAQueryDoubtsItsDeletes(t *testing.T) {
	nothing := func(leakStory) {}
	crash := func(s leakStory) {
		s.c.Kill(0, true, 0)
		s.c.Start(0)
		time.Sleep(15 * time.Second)
	}
	truncate := func(s leakStory) { s.ask(0, wire.One, "TRUNCATE dunlin.events") }
	for name, test := range map[string]struct {
		beforeRecord, afterRecord func(leakStory)
		want                      string
	}{
		"a clean restart":           {leakStory.restartAll, nothing, api.ErasureErased},
		"a crash before the record": {crash, nothing, api.ErasureIncomplete},
		"a crash after the record":  {nothing, crash, api.ErasureErased},
		"another table":             {nothing, truncate, api.ErasureIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			runLeakStory(t, 1, everyday, func(s leakStory) {
				s.append("all", s.leak(leakStream, 1))
				plan := s.plan(1)
				time.Sleep(time.Second)
				test.beforeRecord(s)
				s.erase(plan)
				time.Sleep(time.Second)
				test.afterRecord(s)
				s.awaitEnd(plan, test.want)

				again := s.plan(0)
				s.erase(again)
				s.awaitEnd(again, api.ErasureErased)
			})
		})
	}
}
