package storage

import (
	"bytes"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// startAfterLoss kills an engine, damages the log record that has some bytes, and accepts the log. The
// store must have just some events, at once and when its jobs are done.
func startAfterLoss(t *testing.T, e *Engine, running *crashfs.FS, record []byte, want packedEvents) {
	t.Helper()
	for range 3 { // later syncs prove the damage
		want.purge(t, e, "")
	}
	fs := killed(running)
	succeed(t, e.Close())
	log := damageRecord(t, fs, rowsDir, record)
	expectRefusal(t, log, fs, filepath.Base(log))
	e = openForBlocks(t, testConfig(), fs, log)
	defer e.Close()
	want.expectRows(t, RowReader{e})
	awaitIdle(t, e)
	want.expect(t, e)
}

func TestAcceptedLogKeepsEveryReadableBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, want := crashfs.New(), packedEvents{}
		e := openForBlocks(t, testConfig(), fs)
		want.add(t, e, 0, 1, 2, 3, 4, 5, 6)
		expectOnlyInLogs(t, fs, "data", 0)
		want.purge(t, e, "", 7, lastPackedRow(2), lastPackedRow(4))
		want.purge(t, e, "", lastPackedRow(4)-1)
		want.forget(2)
		startAfterLoss(t, e, fs, packedType(2), want)
	})
}

// The lost edit has given the block another key, which the next edit deletes.
func TestAcceptedLogBringsNoRowOfABlockBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, want := crashfs.New(), packedEvents{}
		e := openForBlocks(t, testConfig(), fs)
		want.add(t, e, 0, 1)
		want.purge(t, e, "the lost edit", lastPackedRow(0))
		want.purge(t, e, "", lastPackedRow(0)-1)
		startAfterLoss(t, e, fs, []byte("the lost edit"), want)
	})
}

// The log does not tell which version of a flushed pack the store has, so a later edit could overlap it.
func TestAcceptedLogReplaysNoEditOfAFlushedPack(t *testing.T) {
	for name, closes := range map[string]bool{"open": false, "closed": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fs, want := crashfs.New(), packedEvents{}
				e := openForBlocks(t, testConfig(), fs)
				want.add(t, e, 0, 1)
				succeed(t, e.rows.Flush())
				if closes {
					succeed(t, e.Sealed.CloseOpenRun(t.Context()))
				}
				want.purge(t, e, "the lost edit", lastPackedRow(0))
				succeed(t, e.eraser.writeAgain(storedPackKey(t, e, lastPackedRow(0)-1)))
				want.purge(t, e, "", lastPackedRow(0)-1)
				want.add(t, e, 4)
				want.include(0)
				startAfterLoss(t, e, fs, []byte("the lost edit"), want)
			})
		})
	}
}

// An edit comes between the flush of a close and its new synopses, which then describe the shorter pack.
// If the log could still lose that edit, searches would miss the row that is back.
func TestSynopsesOfACloseDependOnNoLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const edit, nextWindow = "the edit", 36
		disk, want := crashfs.New(), packedEvents{}
		var e *Engine
		var once sync.Once
		fs := newFaultyFS(disk, func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, runs.TrailerSuffix) { // for the first window's filter
				once.Do(func() { want.purge(t, e, edit, 0) })
			}
			return nil
		})
		e = openForBlocks(t, testConfig(), fs)
		defer e.Close()
		want.add(t, e, 0, nextWindow)
		fs.armed.Store(true)
		succeed(t, e.Sealed.CloseOpenRun(t.Context()))
		if want[0] {
			t.Fatal("the close has met no edit")
		}
		logs, err := liveLogs(disk, filepath.Join("data", rowsDir))
		succeed(t, err)
		for _, log := range logs {
			if bytes.Contains(readAll(t, disk, filepath.Join("data", rowsDir, log)), []byte(edit)) {
				t.Errorf("a start needs %s for the edit", log)
			}
		}
		want.expect(t, e)
	})
}

// storedPackKey returns the physical key of the pack that ends with an event.
func storedPackKey(t *testing.T, e *Engine, last int) []byte {
	iter, err := e.rows.NewIter(nil)
	succeed(t, err)
	defer iter.Close()
	for ok := iter.First(); ok; ok = iter.Next() {
		if runs.InRun(iter.Key()) && bytes.Equal(runs.Logical(iter.Key()), packedKey(last)) {
			return bytes.Clone(iter.Key())
		}
	}
	t.Fatalf("no pack ends with event %d", last)
	return nil
}

func TestAcceptedLogBringsNoErasedEventBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, want := crashfs.New(), packedEvents{}
		e := openForBlocks(t, testConfig(), fs)
		want.add(t, e, 0, 1)
		want.purge(t, e, "", 7, lastPackedRow(0))
		succeed(t, e.Wipe(t.Context(), []Span{tableSpan(searchedShape.Table)}))
		want.add(t, e, 2, 4)
		want.forget(2)
		startAfterLoss(t, e, fs, packedType(2), want)
	})
}
