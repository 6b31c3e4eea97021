package storage

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// This file tests, with logged rows, what other packages rely on.

// Tombstone GC relies on all rows before a fence.
func TestFenceIsNotAheadOfLoggedRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, disk := testConfig(), crashfs.New()
		cfg.Durability, cfg.SyncInterval = Periodic, time.Hour
		e := fillLogged(t, cfg, disk)
		defer e.Close()
		succeed(t, e.metadata.SetAfterRows("fence", []byte("1")))
		again := mustOpen(t, cfg, disk.CrashClone(vfs.CrashCloneCfg{}))
		defer again.Close()
		expectSealed(t, RowReader{again}, unwritten)
	})
}

// A baseline is a mark, and so is what lets a query do without followers.
func TestRowsAfterAMarkAreFoundInBuffersAndLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		logRows(t, e)
		writeSealed(t, e, 0, 5)
		mark := e.MarkArrival()
		for _, rows := range [][2]int{{5, 10}, {10, evictedRows}} {
			writeSealed(t, e, rows[0], rows[1])
			synctest.Wait()
			span := tableSpan(9)
			c, err := e.CursorSince(span.Lower, span.Upper, mark)
			succeed(t, err)
			for n := 5; n < rows[1] && !t.Failed(); n++ {
				if !c.Find(sealedKey(n)) {
					t.Errorf("of %d rows, row %d has not arrived since the mark (%v)", rows[1], n, c.Err())
				}
			}
			c.Close()
		}
	})
}

// Virtual time would stand still for a goroutine that waits for a mutex, so this test uses real time.
func TestHungReadOfALogHoldsUpNoOtherWork(t *testing.T) {
	var hung atomic.Bool
	hangs, recovers := make(chan struct{}), make(chan struct{})
	fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && isLog(op.Path) && hung.CompareAndSwap(false, true) {
			close(hangs)
			<-recovers
		}
		return nil
	})
	e := mustOpen(t, testConfig(), fs)
	defer e.Close()
	logRows(t, e)
	fs.armed.Store(true)
	writeSealed(t, e, 0, evictedRows)
	<-hangs // in the eviction

	// The timer only ends a test that would hang.
	patience := time.AfterFunc(30*time.Second, func() { close(recovers) })
	for n := evictedRows; n < 3*evictedRows; n += 10 { // more than the second buffer takes
		writeSealed(t, e, n, n+10)
	}
	expectSealed(t, RowReader{e}, func(n int) bool { return n >= 3*evictedRows })
	if !patience.Stop() {
		t.Fatal("the writes and reads have waited for the hung read")
	}
	close(recovers)
}

func TestEvictionWaitsForRoomOnTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var files atomic.Int64
		fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
			if op.Kind == errorfs.OpCreate && runs.IsPiece(op.Path) {
				files.Add(1)
			}
			return nil
		})
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		logRows(t, e)
		writeSealed(t, e, 0, 10)
		fs.armed.Store(true)
		fs.free.Store(1)
		// While one goroutine measures the disk, the others go by the last measurement.
		synctest.Wait()
		e.Disk.measure(time.Now())
		time.Sleep(time.Minute)
		if files.Load() > 0 {
			t.Errorf("%d files were begun with one free byte", files.Load())
		}
		fs.free.Store(1 << 39)
		awaitIdle(t, e)
		expectSealed(t, RowReader{e}, func(n int) bool { return n >= 10 })
	})
}
