package storage

import (
	"math"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// TestSearchesHaveRowsSealedEarly: no time passes, so the store never counts as idle.
func TestSearchesHaveRowsSealedEarly(t *testing.T) {
	newRunsConfig = func(_ int64, cores int) runs.Config {
		cfg := runs.NewConfig(256<<20, cores)
		cfg.EarlyBytes = 256 << 10
		return cfg
	}
	t.Cleanup(func() { newRunsConfig = runs.NewConfig })
	liveHeap() // Pebble's pools must let go of what belongs to an earlier test's virtual time
	synctest.Test(t, func(t *testing.T) {
		env := testEnv(vfs.NewMem())
		env.Simulated = false // a simulated store has sizes of its own
		e, err := Open(testConfig(), env)
		succeed(t, err)
		defer e.Close()
		succeed(t, e.KeepSynopses([]uint32{searchedShape.Table}))
		search := func(times, events int) (sealed int64) {
			for range times {
				q, finder := searchForAll(), columnFinder{rowFinder: rowFinder{limit: math.MaxInt}}
				_, err := e.Search(t.Context(), &q, &finder)
				succeed(t, err)
				if len(finder.found) != events {
					t.Fatalf("a search has found %d of %d events", len(finder.found), events)
				}
				synctest.Wait()
			}
			return e.runs.Stats().SealedRows
		}
		writeSearched(t, e, 0, 250, 1)
		if sealed := search(20, 250); sealed > 0 {
			t.Fatalf("%d rows were sealed, though they are too few", sealed)
		}
		writeSearched(t, e, 250, searchedEvents, 1)
		if sealed := search(3, searchedEvents); sealed > 0 {
			t.Fatalf("%d rows were sealed for three searches", sealed)
		}
		if sealed := search(2, searchedEvents); sealed != searchedEvents {
			t.Errorf("%d rows were sealed for five searches", sealed)
		}
	})
}
