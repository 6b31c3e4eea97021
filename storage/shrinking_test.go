package storage

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestShrinkingDiskStartsASealEarly: the store is not idle, its disk is not full, and no seal is due by size.
func TestShrinkingDiskStartsASealEarly(t *testing.T) {
	for room, want := range map[uint64]int64{gib: 0, 50 << 10: evictedRows} {
		synctest.Test(t, func(t *testing.T) {
			fs := newFaultyFS(vfs.NewMem(), nil)
			e := fillLogged(t, testConfig(), fs)
			defer e.Close()
			fs.free.Store(defaultReserve + room)
			for n := range 10 {
				time.Sleep(2 * time.Second)
				writeSealed(t, e, loggedRows+n, loggedRows+n+1)
			}
			if got := e.runs.Stats().SealedRows; got != want {
				t.Errorf("with %d bytes of room, %d rows are sealed, want %d", room, got, want)
			}
			expectSealed(t, RowReader{e}, func(n int) bool { return n >= loggedRows+10 })
		})
	}
}

func TestShrinkingDiskDropsSpareLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := newFaultyFS(vfs.NewMem(), nil)
		e := mustOpen(t, testConfig(), fs)
		defer e.Close()
		logRows(t, e)
		next := 0
		write := func(rows int) {
			writeSealed(t, e, next, next+rows)
			next += rows
			time.Sleep(2 * time.Second)
		}
		for range 4 {
			write(100)
		}
		for range 2 * memtableStop { // a store that is never idle
			write(1)
		}
		spares := e.files.Logs.Bytes()
		if stats := e.runs.Stats(); spares == 0 || stats.SealedRows != 400 {
			t.Fatalf("the test shows too little: %d bytes of spares, %+v", spares, stats)
		}
		fs.free.Store(defaultReserve + spares)
		for range 2 * memtableStop {
			write(1)
		}
		if left := e.files.Logs.Bytes(); left > 0 {
			t.Errorf("%d of %d bytes of spares are left", left, spares)
		}
	})
}

// TestFullDiskPermitsASmallSeal, far below the limit for deletes, but only if its output fits.
func TestFullDiskPermitsASmallSeal(t *testing.T) {
	for free, want := range map[uint64]int64{55 * mib: evictedRows, sealMargin + mib: evictedRows, sealMargin + 4<<10: 0, mib: 0} {
		synctest.Test(t, func(t *testing.T) {
			fs := newFaultyFS(vfs.NewMem(), nil)
			e := fillLogged(t, testConfig(), fs)
			defer e.Close()
			synctest.Wait()
			fs.free.Store(free)
			time.Sleep(time.Minute)
			if got := e.runs.Stats().SealedRows; got != want {
				t.Errorf("with %d free bytes, %d rows are sealed, want %d", free, got, want)
			}
			expectSealed(t, RowReader{e}, unwritten)
		})
	}
}

// TestFullDiskFreesRecycledLogs without any deletion.
func TestFullDiskFreesRecycledLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reserve = 1 << 20
		f := newFilled(t, gib, reserve)
		synctest.Wait()                 // for the pressure guard's first measurement, which reads the size
		f.e.memory.memtable = 256 << 10 // what a simulated store has
		f.fill()
		time.Sleep(time.Minute)
		logs := f.disk.used(".log")
		f.disk.size.Store(f.disk.used("") + reserve - logs/4)
		if err := f.add(1); !errors.As(err, new(*DiskFullError)) {
			t.Fatalf("a write, with %d bytes of logs: %v", logs, err)
		}
		time.Sleep(time.Minute)
		f.must(f.add(1))
	})
}
