package storage

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	dto "github.com/prometheus/client_model/go"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/pebblefs"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

func TestReserve(t *testing.T) {
	grows := DefaultConfig()
	fixed := Config{DiskReserve: gib}
	off := Config{DiskReserveGrows: true}
	for _, c := range []struct {
		cfg                  Config
		stored, volume, want uint64
	}{
		{grows, 0, 1000 * gib, 256 * mib},
		{grows, 20 * gib, 1000 * gib, 2 * gib},
		{grows, 900 * gib, 1000 * gib, 50 * gib},
		{grows, 3 * gib, 4 * gib, 256 * mib},
		{fixed, 900 * gib, 1000 * gib, gib},
		{off, 900 * gib, 1000 * gib, 0},
	} {
		if got := c.cfg.reserveFor(c.stored, c.volume); got != c.want {
			t.Errorf("%d of %d bytes stored: a reserve of %d, want %d", c.stored, c.volume, got, c.want)
		}
	}
}

func TestCompactionsShareTheFreeSpace(t *testing.T) {
	var g Disk
	for _, c := range []struct {
		free, reserve uint64
		want          int
	}{{0, 256 * mib, 1}, {300 * mib, 256 * mib, 1}, {gib, 256 * mib, 4}, {gib, gib, 1}, {50 * gib, 50 * gib, 8}} {
		g.state.Store(&diskState{free: c.free, reserve: c.reserve})
		if got := g.compactions(8); got != c.want {
			t.Errorf("%d MiB free, a reserve of %d: %d compactions, want %d", c.free/mib, c.reserve/mib, got, c.want)
		}
	}
}

// TestBacklogIsLimitedByFreeSpace, and only while a compaction is there to end it.
func TestBacklogIsLimitedByFreeSpace(t *testing.T) {
	for _, c := range []struct {
		sublevels           int32
		level0, base, free  int64 // MiB
		running, inProgress int64
		want                bool
	}{
		{sublevels: 8, level0: 128, base: 64, free: 256, running: 1},
		{sublevels: 16, level0: 256, base: 64, free: 256, running: 1, want: true},
		{sublevels: 4, level0: 64, base: 300, free: 256, running: 1, want: true},
		{sublevels: 16, level0: 256, base: 64, free: 256, running: 1, inProgress: 100},
		{sublevels: 16, level0: 256, base: 64, free: 256},
		{sublevels: 31, level0: 496, base: 64, free: 1024, running: 1},
		{sublevels: 4, level0: 1500, base: 64, free: 256, running: 1}, // windows side by side
	} {
		var m pebble.Metrics
		m.Levels[0].Sublevels = c.sublevels
		m.Levels[0].TablesSize = c.level0 * mib
		m.Levels[5].TablesSize = c.base * mib
		m.Levels[6].TablesSize = gib
		m.Compact.NumInProgress = c.running
		m.Compact.InProgressBytes = c.inProgress * mib
		if got := backlogExceeds(&m, 16*mib, uint64(c.free*mib)); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

// TestWritesResumeWithTheReserveFree: the margin above it only delays that.
func TestWritesResumeWithTheReserveFree(t *testing.T) {
	start := time.Unix(0, 0)
	s := diskState{}.next(start, 99, 100)
	if s = s.next(start.Add(diskSettle-1), 100, 100); !s.full {
		t.Error("writes resume at once")
	}
	if s = s.next(start.Add(diskSettle), 100, 100); s.full {
		t.Error("writes do not resume")
	}
}

// TestLargeReserveLetsDeletionsThrough: a node whose reserve has grown far beyond what is free can delete.
func TestLargeReserveLetsDeletionsThrough(t *testing.T) {
	f := newFilled(t, gib, 50*gib)
	if err := f.add(1); !errors.As(err, new(*DiskFullError)) {
		t.Errorf("a write: %v", err)
	}
	f.tombstone([][]byte{f.key(0)}, rowTombstone)
}

// TestFailedFlushBacksOff, and succeeds once there is room.
func TestFailedFlushBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int64
		fs := newFaultyFS(vfs.NewMem(), func(op errorfs.Op) error {
			// The failures end, or a flush that spins would stop virtual time.
			if op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".sst") && attempts.Add(1) < 1000 {
				return syscall.ENOSPC
			}
			return nil
		})
		env := testEnv(fs)
		env.Simulated = false // the options of a real node, for a store that has no writers to stall
		e := newEngine(testConfig(), env)
		defer e.files.Close()
		cache := pebble.NewCache(mib)
		defer cache.Unref()
		db, err := pebble.Open("other", e.smallOptions(e.files.Hints, cache, 64))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		if err := db.Set([]byte("k"), nil, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
		fs.armed.Store(true)
		flushed, err := db.AsyncFlush()
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if n := attempts.Load(); n < 10 || n > 30 {
			t.Errorf("%d attempts in a minute", n)
		}
		fs.armed.Store(false)
		select {
		case <-flushed:
		case <-time.After(pebblefs.FlushPauseMax + time.Second):
			t.Error("no flush once there is room")
		}
	})
}

// TestLargeBatchIsSyncedLikeOthers: Pebble treats a batch above half a memtable apart.
func TestLargeBatchIsSyncedLikeOthers(t *testing.T) {
	e := openTest(t)
	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, mib)}}}
	put(t, e, rowKey(t, &plainShape, []byte("p"), 1), row.Append(nil))
	var m dto.Metric
	if err := e.metrics.commitSeconds.Write(&m); err != nil {
		t.Fatal(err)
	}
	if n := m.GetHistogram().GetSampleCount(); n != 1 {
		t.Errorf("%d commits have waited for their sync, want 1", n)
	}
	if !slices.ContainsFunc(m.GetHistogram().GetBucket(), func(b *dto.Bucket) bool { return b.GetUpperBound() > 30 }) {
		t.Error("no bucket lies well beyond the write timeout")
	}
}
