package storage

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

func newestLogIn(t *testing.T, dir string) string {
	logs, err := listLogs(vfs.Default, dir)
	succeed(t, err)
	return filepath.Join(dir, logs[len(logs)-1])
}

// A flushed log is put back, as if Pebble had kept it for reuse and deleted its successor.
func TestRescueSkipsTheLogsBeforeAGap(t *testing.T) {
	// Only the row store has ingestions, which can explain a gap of a few writes.
	for name, writes := range map[string]int{metaDir: 1, hintsDir: 1, rowsDir: 200} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig()
			cfg.Dir, cfg.DiskReserve = filepath.Join(t.TempDir(), "data"), 0
			e := mustOpen(t, cfg, unsyncedDisk())
			db, dir := storeOf(e, name), filepath.Join(cfg.Dir, name)
			key := rowKey(t, &plainShape, []byte("p"), 1)
			succeed(t, db.Set(key, liveRow(1), pebble.NoSync))
			oldest := newestLogIn(t, dir)
			succeed(t, db.Flush())
			kept, err := os.ReadFile(oldest)
			succeed(t, err)
			for range writes {
				succeed(t, db.Set(key, liveRow(2), pebble.NoSync))
			}
			deleted := newestLogIn(t, dir)
			succeed(t, db.Flush())
			succeed(t, db.LogData(nil, pebble.Sync)) // the newest log shows the size of the gap
			succeed(t, e.Close())
			manifest, _, err := readManifest(vfs.Default, dir)
			succeed(t, err)
			succeed(t, os.Remove(manifest))
			succeed(t, os.Remove(deleted))
			succeed(t, os.WriteFile(oldest, kept, 0o600))

			if value, _, err := get(rescuedStore(t, cfg.Dir, name), key); err != nil || !bytes.Equal(value, liveRow(2)) {
				t.Errorf("the key has the value %x, want %x (%v)", value, liveRow(2), err)
			}
		})
	}
}

// The flush has left only a torn file, beside the output of a compaction. The log has the only copy.
func TestRescueAppliesTheLogOfATornFlush(t *testing.T) {
	cfg := testConfig()
	cfg.Dir, cfg.DiskReserve = filepath.Join(t.TempDir(), "data"), 0
	e := mustOpen(t, cfg, unsyncedDisk())
	dir := filepath.Join(cfg.Dir, hintsDir)
	for range 2 {
		succeed(t, e.hints.Set([]byte("compacted"), nil, pebble.NoSync))
		succeed(t, e.hints.Flush())
	}
	succeed(t, e.hints.Compact(t.Context(), nil, []byte("z"), false))
	compacted, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	succeed(t, err)
	output, err := os.ReadFile(slices.Max(compacted))
	succeed(t, err)
	succeed(t, e.hints.Set([]byte("logged"), nil, pebble.NoSync))
	succeed(t, e.hints.Flush())
	succeed(t, e.Close())
	manifest, _, err := readManifest(vfs.Default, dir)
	succeed(t, err)
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	succeed(t, err)
	for _, name := range append(tables, manifest) {
		succeed(t, os.Remove(name))
	}
	// Both files must be newer than the logs, whose numbers are random.
	newest := logfile.Number(filepath.Base(newestLogIn(t, dir)))
	succeed(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%06d.sst", newest+100)), output[:10], 0o600))
	succeed(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%06d.sst", newest+101)), output, 0o600))

	if _, found, err := get(rescuedStore(t, cfg.Dir, hintsDir), []byte("logged")); err != nil || !found {
		t.Errorf("the logged key is lost (%v)", err)
	}
}

func rescuedStore(t *testing.T, dir, name string) *pebble.DB {
	w, err := NewWorkspace()
	succeed(t, err)
	t.Cleanup(func() { succeed(t, w.Close()) })
	s, err := w.Rescue(dir)
	succeed(t, err)
	return storeOf(s.engine, name)
}
