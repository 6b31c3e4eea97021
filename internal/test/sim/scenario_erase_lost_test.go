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

// TestErasureByAQueryDoubtsItsDeletes: a sole replica that crashes may lose the last records of its log,
// and a table that takes the name may have events that the erasure has never seen.
func TestErasureByAQueryDoubtsItsDeletes(t *testing.T) {
	crash := func(s leakStory) {
		s.c.Kill(0, true, 0)
		s.c.Start(0)
	}
	// The second stop is clean, and comes before the first step of any job.
	crashAndStop := func(s leakStory) {
		crash(s)
		s.c.Stop(0)
		s.c.Start(0)
	}
	for name, test := range map[string]struct {
		happen func(leakStory)
		want   string
	}{
		"a clean restart": {leakStory.restartAll, api.ErasureErased},
		"a crash":         {crash, api.ErasureIncomplete},
		"a short start":   {crashAndStop, api.ErasureIncomplete},
		"another table":   {func(s leakStory) { s.ask(0, wire.One, "TRUNCATE dunlin.events") }, api.ErasureIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			runLeakStory(t, 1, everyday, func(s leakStory) {
				s.append("all", s.leak(leakStream, 1))
				plan := s.plan(1)
				s.erase(plan)
				time.Sleep(time.Second)
				test.happen(s)
				s.awaitEnd(plan, test.want)

				again := s.plan(0)
				s.erase(again)
				s.awaitEnd(again, api.ErasureErased)
			})
		})
	}
}
