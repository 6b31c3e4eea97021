package storage

import (
	"math"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// withSearchedStore runs a test in which no time passes, so the store never counts as idle. search
// searches some times for so many events, and returns how many rows have been sealed.
func withSearchedStore(t *testing.T, test func(t *testing.T, e *Engine, search func(times, events int) int64)) {
	newRunsConfig = func(_ int64, cores int) runs.Config {
		cfg := runs.NewConfig(256<<20, cores)
		cfg.EarlyBytes, cfg.Buffer = 256<<10, 512<<10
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
		succeed(t, e.Format.KeepSynopses([]uint32{searchedShape.Table}))
		test(t, e, func(times, events int) int64 {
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
		})
	})
}

func TestSearchesHaveRowsSealedEarly(t *testing.T) {
	withSearchedStore(t, func(t *testing.T, e *Engine, search func(times, events int) int64) {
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

func TestOneSearchHasScatteredRowsOfLogsSealed(t *testing.T) {
	withSearchedStore(t, func(t *testing.T, e *Engine, search func(times, events int) int64) {
		succeed(t, e.Format.LogRows())
		row := record.Row{Liveness: record.Live(1, 0, 0), Cells: []record.Cell{{Column: runs.DataColumn, Timestamp: 1, Value: make([]byte, 500)}}}
		for n := range searchedEvents {
			put(t, e, searchedKey(n), row.Append(nil)) // a commit for each row, so that no two are neighbors
			synctest.Wait()
		}
		if sealed := search(1, searchedEvents); sealed != searchedEvents {
			t.Errorf("%d rows were sealed for a search", sealed)
		}
	})
}
