package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// The damaged file has the newest checkpoint and the newest count of synced batches, which a start needs.
func TestDamagedLogMarksAreWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := mustOpen(t, testConfig(), fs)
		compact := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			succeed(t, e.rows.Set([]byte(syncCountPrefix), nil, nil)) // between the marks, and shadows none
			return e.rows.Compact(ctx, []byte(keyRowCheckpoint), []byte(keyFlushedLog), false)
		}
		// The count moves from the file of the row to a file that has only marks.
		commitSynced(t, e)
		succeed(t, flush(t.Context(), e.rows))
		// The excise would cancel the compaction of the row's file, and a later one would merge the marks into it.
		synctest.Wait()
		succeed(t, e.rows.Excise(t.Context(), pebble.KeyRange{Start: []byte(keyRowCheckpoint), End: []byte(keyRowStore)}))
		succeed(t, e.rows.Set(syncCountKey(0), []byte{1}, nil))
		succeed(t, e.metadata.SetAfterRows("fence", []byte{1}))
		succeed(t, compact())
		synctest.Wait()
		damaged := map[string]bool{}
		damageLogMarks(t, e, fs, damaged)
		if len(damaged) != 1 {
			t.Fatalf("%d files have only marks, want 1", len(damaged))
		}
		if compact() == nil {
			t.Error("no compaction has met the damage")
		}

		_, err := e.Repairer.RetryUnreadable(t.Context())
		succeed(t, err)
		if err := compact(); err != nil {
			t.Errorf("compactions still fail: %v", err)
		}
		succeed(t, e.Close())
		e = mustOpen(t, testConfig(), fs)
		defer e.Close()
		succeed(t, e.HandleLostWrites(func() error { return errors.New("an intact log counts as damaged") }))
	})
}

// Each of the two files has a bound inside the other, so neither can be removed alone.
func TestOverlappingFilesOfLogMarksAreRemovedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		succeed(t, flush(t.Context(), e.rows))
		synctest.Wait() // so that the excise cancels no compaction
		succeed(t, e.rows.Excise(t.Context(), pebble.KeyRange{Start: logMarks.Lower, End: logMarks.Upper}))
		damaged := map[string]bool{}
		for _, keys := range [][]string{{keyRowCheckpoint, string(syncCountKey(0))}, {syncCountPrefix, keyFlushedLog}} {
			for _, key := range keys {
				succeed(t, e.rows.Set([]byte(key), []byte{0}, nil))
			}
			succeed(t, flush(t.Context(), e.rows))
			synctest.Wait()
			damageLogMarks(t, e, fs, damaged) // at once, so that no compaction merges the files
		}
		if len(damaged) != 2 {
			t.Fatalf("%d files have only marks, want 2", len(damaged))
		}
		compact := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return e.rows.Compact(ctx, logMarks.Lower, logMarks.Upper, false)
		}
		if compact() == nil {
			t.Error("no compaction has met the damage")
		}

		_, err := e.Repairer.RetryUnreadable(t.Context())
		succeed(t, err)
		if err := compact(); err != nil {
			t.Errorf("compactions still fail: %v", err)
		}
	})
}

// damageLogMarks flips a bit in each file that hasOnlyLogMarks and is not yet in damaged, and adds it.
func damageLogMarks(t *testing.T, e *Engine, fs vfs.FS, damaged map[string]bool) {
	levels, err := e.rows.SSTables()
	succeed(t, err)
	for _, file := range slices.Concat(levels...) {
		name := fmt.Sprintf("data/rows/%s.sst", file.BackingSSTNum)
		if hasOnlyLogMarks(runs.PhysicalSpan(fileSpan(&file))) && !damaged[name] {
			flipBit(t, fs, name, 10)
			damaged[name] = true
		}
	}
}
