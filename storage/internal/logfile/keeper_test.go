package logfile

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// openLogs opens a database that writes its logs through a Keeper.
func openLogs(t *testing.T, fs vfs.FS) (*pebble.DB, *Keeper) {
	k := NewKeeper(fs, fs, "rows")
	db, err := pebble.Open("rows", &pebble.Options{FS: k, FormatMajorVersion: pebble.FormatValueSeparation, Logger: quiet{}})
	succeed(t, err)
	t.Cleanup(func() { succeed(t, db.Close()) })
	succeed(t, db.Flush()) // a store's first log has another format
	k.ReleaseFrom(0)
	return db, k
}

// creations counts the logs that are not recycled.
type creations struct {
	vfs.FS
	logs int
}

func (c *creations) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if Number(c.PathBase(path)) != 0 {
		c.logs++
	}
	return c.FS.Create(path, category)
}

func TestHeldLogsStayAndAreThenRecycled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const logs = 10
		fs := &creations{FS: vfs.NewMem()}
		db, k := openLogs(t, fs)
		holdAndRotate := func() (floor uint64, held []uint64) {
			floor = k.HoldNew()
			for range logs {
				held = append(held, k.Newest())
				succeed(t, db.Set([]byte("key"), nil, pebble.Sync))
				succeed(t, db.Flush())
				synctest.Wait()
			}
			return floor, held
		}
		existing := func() []uint64 {
			numbers, err := k.Numbers(0)
			succeed(t, err)
			return numbers
		}

		floor, held := holdAndRotate()
		open, err := k.OpenLog(held[2])
		succeed(t, err)
		if err := k.Tidy(0); err != nil || !slices.Equal(existing()[:logs], held) {
			t.Fatalf("of the held logs %v, there are %v (%v)", held, existing(), err)
		}
		k.ReleaseFrom(floor)
		created := fs.logs
		floor, _ = holdAndRotate()
		if fs.logs > created+1 || !slices.Contains(existing(), open.Number) {
			t.Errorf("%d logs were created, and there are %v; %d is open", fs.logs-created, existing(), open.Number)
		}

		k.ReleaseFrom(floor)
		open.Close()
		if err := k.Tidy(3); err != nil || len(k.abandoned) != 3 {
			t.Errorf("%d spares are left (%v)", len(k.abandoned), err)
		}
		if err := k.Tidy(0); err != nil || k.Bytes() != 0 || len(existing()) > 2 {
			t.Errorf("%v are left, with %d bytes (%v)", existing(), k.Bytes(), err)
		}
	})
}

// Nobody holds the log, so it waits in Pebble's own queue for recycling, and not among the spares.
func TestDiscardedLogIsNotWrittenOver(t *testing.T) {
	for _, discard := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			fs := &creations{FS: vfs.NewMem()}
			db, k := openLogs(t, fs)
			rotate := func() {
				succeed(t, db.Set([]byte("key"), nil, pebble.Sync))
				succeed(t, db.Flush())
				synctest.Wait()
			}
			rotate()
			queued := k.Newest()
			rotate()
			if discard {
				k.Discard(queued)
			}
			created := fs.logs
			rotate()
			numbers, err := k.Numbers(0)
			succeed(t, err)
			if recycled := fs.logs == created; recycled == discard || slices.Contains(numbers, queued) {
				t.Errorf("discard: %t, recycled: %t; the log was %d, and there are %v", discard, recycled, queued, numbers)
			}
		})
	}
}
