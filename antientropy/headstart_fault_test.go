package antientropy

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// largeRows is how many rows addLargeRun writes.
const largeRows = 3 * 24

// addLargeRun gives the source rows that fill several pieces of a received run.
func (j *joining) addLargeRun(t *testing.T) {
	for _, name := range j.partitions[:3] {
		var entries [][]byte
		for day := range largeRows / 3 {
			entries = append(entries, kit.Days.Entry(name, 10+day, 10, strings.Repeat("x", 32<<10)))
		}
		j.source.apply(t, entries...)
	}
	time.Sleep(time.Minute)
}

// moveTo restarts the new replica on another file system.
func (j *joining) moveTo(t *testing.T, fs vfs.FS) {
	j.gains.close(t)
	j.gains.fs = fs
	j.open(t, j.gains)
}

// stored counts the new replica's rows, and checks that each has its leaf's mark and its name.
func (j *joining) stored(t *testing.T) int {
	t.Helper()
	space := record.AppendSpacePrefix(nil, kit.Days.ID, record.SpaceWindows)
	rows := j.gains.countKeys(t, space, record.AppendSpacePrefix(nil, kit.Days.ID, record.SpaceWindows+1))
	content := j.gains.content(t)
	if len(content) != rows {
		t.Errorf("%d rows are stored, and %d are in marked leaves", rows, len(content))
	}
	names, err := j.gains.Eraser.StoredNames(t.Context(), kit.Days.ID, nil, nil, 1000)
	if err != nil {
		t.Fatal(err)
	}
	for key := range content {
		k, _ := record.ParseKey([]byte(key))
		if !slices.ContainsFunc(names, func(name []byte) bool { return string(name) == string(k.Partition) }) {
			t.Fatalf("partition %s has rows and no name", k.Partition)
		}
	}
	return rows
}

// watchedFS calls a function before each operation that writes.
type watchedFS struct{ vfs.FS }

func watch(fs vfs.FS, before func(errorfs.Op) error) vfs.FS {
	return watchedFS{errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		return before(op)
	}))}
}

func (watchedFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, vfs.ErrUnsupported
}

func createsPiece(op errorfs.Op) bool {
	return op.Kind == errorfs.OpCreate && strings.HasSuffix(op.Path, ".piece")
}

// The new replica loses power before each sync of a copy of several pieces.
func TestHeadStartSurvivesCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all = joiningRows + largeRows
		j := newJoining(t)
		j.addLargeRun(t)
		var copying atomic.Bool
		var pieces atomic.Int32
		var mu sync.Mutex // guards crashed
		var crashed []vfs.FS
		disk := crashfs.New()
		j.moveTo(t, watch(disk, func(op errorfs.Op) error {
			if copying.Load() && createsPiece(op) {
				pieces.Add(1)
			}
			if copying.Load() && (op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData) {
				mu.Lock()
				defer mu.Unlock()
				crashed = append(crashed, disk.CrashClone(vfs.CrashCloneCfg{}))
			}
			return nil
		}))
		copying.Store(true)
		j.mustGet(t, all)
		copying.Store(false)
		synctest.Wait()
		if runs := len(j.source.engine.Sealed.Offer(0)); int(pieces.Load()) <= runs {
			t.Fatalf("%d runs have made only %d pieces", runs, pieces.Load())
		}

		completed := false
		for step, fs := range crashed {
			if testing.Short() && step%5 > 0 {
				continue
			}
			j.moveTo(t, fs)
			before := j.stored(t)
			if err := j.headStart(t); err != nil {
				t.Fatal(err)
			}
			after, received := j.stored(t), j.gains.counter(j.gains.ae.metrics.packRowsReceived)
			if after != before+received {
				t.Errorf("step %d: %d rows and %d received ones make %d", step, before, received, after)
			}
			if after < all && !completed { // the crash has cost a piece
				completed = true
				j.complete(t)
			}
		}
	})
}

func TestHeadStartWaitsForDiskSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		j.addLargeRun(t)
		disk := &filling{FS: vfs.NewMem()}
		var filled atomic.Bool
		j.moveTo(t, disk)
		j.onPacks(func() {
			if !filled.Swap(true) {
				disk.full.Store(true)
			}
			time.Sleep(2 * time.Second) // until the disk is measured again
		})
		done := make(chan error, 1)
		go func() { done <- j.headStart(t) }()
		time.Sleep(5 * time.Minute)
		if rows := j.stored(t); len(done) > 0 || rows > 0 {
			t.Errorf("the copy has not waited, and has %d rows", rows)
		}
		disk.full.Store(false)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if rows, received := j.stored(t), j.gains.counter(j.gains.ae.metrics.packRowsReceived); rows != joiningRows+largeRows || received != rows {
			t.Errorf("%d rows are stored, and %d were received", rows, received)
		}
	})
}

// Sessions bring the rows that a failed head start has left. Their packs would be duplicates.
func TestHeadStartStaysGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		disk := vfs.NewMem()
		j.moveTo(t, watch(disk, func(op errorfs.Op) error {
			if createsPiece(op) {
				return errors.New("the disk fails")
			}
			return nil
		}))
		j.complete(t)
		if j.rows != joiningRows {
			t.Errorf("%d rows came as rows", j.rows)
		}
		j.moveTo(t, disk)
		j.mustGet(t, joiningRows)
		if again := j.gains.counter(j.gains.ae.metrics.packRowsReceived); again > 0 {
			t.Errorf("%d rows came again after a restart", again)
		}
	})
}
