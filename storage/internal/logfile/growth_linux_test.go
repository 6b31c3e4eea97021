package logfile

import (
	"os"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestLogsCountByTheirBlocks writes logs as Pebble does, on the real file system.
func TestLogsCountByTheirBlocks(t *testing.T) {
	const step, chunk = 1 << 20, 32 << 10
	for name, c := range map[string]struct{ length, least, most uint64 }{
		"a short log":                    {2 * chunk, step, step + chunk},
		"a log beyond its preallocation": {step + 2*chunk, step + 2*chunk, step + step/4},
		"a long log":                     {2*step + 2*chunk, 2*step + 2*chunk, 2*step + step/4},
	} {
		k := NewKeeper(vfs.Default, vfs.Default, t.TempDir())
		probe, err := k.Create(k.PathJoin(k.dir, "probe"), vfs.WriteCategoryUnspecified)
		succeed(t, err)
		unsupported := probe.Preallocate(0, chunk)
		succeed(t, probe.Close())
		if unsupported != nil {
			t.Skipf("%s does not preallocate: %v", os.TempDir(), unsupported)
		}

		file, err := k.Create(k.path(7), vfs.WriteCategoryUnspecified)
		succeed(t, err)
		file = vfs.NewSyncingFile(file, vfs.SyncingFileOptions{PreallocateSize: step})
		for range c.length / chunk {
			_, err := file.Write(make([]byte, chunk))
			succeed(t, err)
		}
		succeed(t, file.Close())
		live := k.AllBytes()
		if live < c.least || live > c.most || k.Bytes() != 0 {
			t.Errorf("%s takes %d bytes, of which %d are kept; want %d to %d", name, live, k.Bytes(), c.least, c.most)
		}
		succeed(t, k.Remove(k.path(7)))
		if k.Bytes() != live || k.AllBytes() != live {
			t.Errorf("%s of %d bytes is kept with %d, and all logs have %d", name, live, k.Bytes(), k.AllBytes())
		}
	}
}
