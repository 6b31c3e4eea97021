package storage

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// nosyncFS is a file system whose files are synced at no cost.
type nosyncFS struct{ vfs.FS }

func (u nosyncFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := u.FS.Create(name, category)
	return nosyncFile{file}, err
}

type nosyncFile struct{ vfs.File }

func (nosyncFile) Sync() error     { return nil }
func (nosyncFile) SyncData() error { return nil }

// TestFileMemoryCoversTheHeap measures what fileMemory assumes, with real files that are all open.
func TestFileMemoryCoversTheHeap(t *testing.T) {
	files := min(1500, OpenFiles()/2)
	cfg := testConfig()
	cfg.Dir = filepath.Join(t.TempDir(), "data")
	heapWith := func(files int) int64 {
		cfg.Dir += "+"
		s := newShelf(t, nosyncFS{DefaultFS()}, cfg, files, 1)
		succeed(t, s.e.Close())
		s.e = nil
		before := liveHeap()
		s.e = mustOpen(t, cfg, s.fs)
		for !s.e.rows.Metrics().Table.InitialStatsCollectionComplete {
			time.Sleep(10 * time.Millisecond)
		}
		sweep := s.e.reclaimer.newSweep(rowStore)
		succeed(t, sweep.list())
		_, err := s.e.Estimator.files()
		succeed(t, err)
		used := liveHeap() - before
		if sweep.files.count() < files {
			t.Fatal("files are missing")
		}
		return used
	}
	if !offHeap {
		t.Skip("without cgo the cache is on the heap too")
	}
	used := withGarbage(heapWith(files+1) - heapWith(1))
	charged := fileMemory(int64(files), int64(files))
	t.Logf("%d bytes are resident for each file, and %d are charged", used/int64(files), charged/int64(files))
	if used > charged || used < charged/3 {
		t.Errorf("%d files take %d bytes, and %d are charged", files, used, charged)
	}
}

// TestCachePaysForFilesAndLoans up to its allowance, and beyond it the engine names a memory that
// is enough.
func TestCachePaysForFilesAndLoans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 900
		s := newShelf(t, vfs.NewMem(), testConfig(), files, 4)
		var named []int64
		reopen := func(memory int64) {
			succeed(t, s.e.Close())
			s.cfg.Memory = memory
			env := testEnv(s.fs)
			env.Outgrown = func(_, memory int64) { named = append(named, memory) }
			var err error
			s.e, err = Open(s.cfg, env)
			succeed(t, err)
		}
		cached := func() int64 {
			_, err := liveBytes(t.Context(), s.e.rows, tableSpan(filledTable))
			succeed(t, err)
			return s.e.rows.Metrics().BlockCache.Size
		}

		reopen(4 << 20)
		time.Sleep(time.Minute)
		if len(named) != 1 {
			t.Fatalf("the engine has named %v, want one size", named)
		}
		if size := cached(); size > s.cfg.Memory*3/4 {
			t.Errorf("the cache has %d of %d bytes", size, s.cfg.Memory)
		}
		if granted := s.e.Allowance.Borrow(1 << 10); granted > 0 {
			t.Errorf("%d bytes were lent that the files need", granted)
		}

		reopen(named[0])
		if len(named) != 1 {
			t.Errorf("the named memory is not enough: %v", named)
		}
		granted := s.e.Allowance.Borrow(1 << 40)
		if granted == 0 || withGarbage(granted)+fileMemory(files, files) > s.cfg.Memory/allowanceShare {
			t.Errorf("%d of %d bytes were lent", granted, s.cfg.Memory)
		}
		s.e.Allowance.Repay(granted)
		if again := s.e.Allowance.Borrow(1 << 40); again != granted {
			t.Errorf("%d bytes were repaid, and %d lent again", granted, again)
		}
	})
}
