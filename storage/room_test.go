package storage

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// describedVolume has one file of a given size in each store.
type describedVolume struct {
	vfs.FS
	usage  vfs.DiskUsage
	stored int64
}

type sizedFile struct {
	vfs.FileInfo
	size int64
}

func (f sizedFile) Size() int64 { return f.size }
func (f sizedFile) Sys() any    { return nil }

func (v describedVolume) GetDiskUsage(string) (vfs.DiskUsage, error) { return v.usage, nil }
func (v describedVolume) List(string) ([]string, error)              { return []string{"000001.sst"}, nil }
func (v describedVolume) Stat(string) (vfs.FileInfo, error) {
	return sizedFile{size: v.stored / 2}, nil
}

func TestMemtablesFollowTheRoomBeyondTheReserve(t *testing.T) {
	for _, c := range []struct {
		name              string
		stored            int64
		free              uint64
		memtable, reserve uint64
	}{
		{"an empty volume", 0, 1000 * gib, 64 * mib, gib},
		{"a volume that others have filled", 0, 50 * gib, 64 * mib, gib},
		{"a large store with room", 900 * gib, 60 * gib, 64 * mib, 50 * gib},
		{"a large store near its reserve", 900 * gib, 52 * gib, 32 * mib, 50 * gib},
		{"a large store at its reserve", 900 * gib, 50*gib + 100*mib, 8 * mib, 50 * gib},
		{"a small store at its reserve", gib, 300 * mib, 8 * mib, 256 * mib},
		{"a full disk", gib, 0, 8 * mib, 256 * mib},
	} {
		cfg := DefaultConfig()
		cfg.Memory = 512 * mib
		if !offHeap {
			cfg.Memory *= 2
		}
		m := cfg.memoryOn(describedVolume{usage: vfs.DiskUsage{TotalBytes: 1000 * gib, AvailBytes: c.free}, stored: c.stored})
		cfg.DiskReserve = cfg.leastReserve(m)
		if reserve := cfg.reserveFor(uint64(c.stored), 1000*gib); m.memtable != c.memtable || reserve != c.reserve {
			t.Errorf("%s: memtables of %d MiB and a reserve of %d MiB, want %d and %d", c.name, m.memtable/mib, reserve/mib, c.memtable/mib, c.reserve/mib)
		}
	}
}

// TestMoreMemoryDoesNotFillTheDisk writes more than the volume has room for in logs. The rows
// compress to nothing, so the store with little memory takes them, and so must one with much.
func TestMoreMemoryDoesNotFillTheDisk(t *testing.T) {
	const reserve, room, rowBytes = 50 * gib, 72 * mib, 16 << 10
	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, rowBytes)}}}
	value := row.Append(nil)
	cfg := testConfig()
	cfg.Memory, cfg.DiskReserve, cfg.DiskReserveGrows = gib, reserve, false
	env := testEnv(newVolume(reserve + room))
	env.Simulated = false // or the memtables are tiny
	for range 2 {         // until Pebble's pools have let go of what belongs to an earlier test's virtual time
		runtime.GC()
	}
	e, err := Open(cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for n := range 3 * room / rowBytes {
		// Each key is new and has no window, so that only a full memtable is flushed.
		key := binary.BigEndian.AppendUint64(record.AppendWindowPrefix(nil, filledTable, 0), uint64(n)<<32)
		if err := submit(e, key, value); err != nil {
			t.Fatalf("after %d MiB: %v", n*rowBytes/mib, err)
		}
	}
}

func TestWideSealsNeedPageCacheAndRoomBeyondTheReserve(t *testing.T) {
	for _, c := range []struct {
		stored, pageCache int64
		free              uint64
		wide              bool
	}{
		{0, 0, 6 * gib, true},
		{0, 700 * mib, 6 * gib, true},
		{0, 600 * mib, 6 * gib, false},
		{0, 0, 5 * gib, false},
		{900 * gib, 0, 51 * gib, false}, // 50 GiB are reserved
	} {
		cfg, plain := DefaultConfig(), runs.NewConfig(leanMemtable, 2)
		cfg.PageCache = c.pageCache
		volume := describedVolume{FS: vfs.NewMem(), usage: vfs.DiskUsage{TotalBytes: 1000 * gib, AvailBytes: c.free}, stored: c.stored}
		if wide := cfg.fitRuns(plain, cfg.roomOn(volume)) != plain; wide != c.wide {
			t.Errorf("%+v: the seals are wide: %v", c, wide)
		}
	}
}
