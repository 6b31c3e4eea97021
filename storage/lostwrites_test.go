package storage

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// commitSynced commits a batch that syncedFile counts.
func commitSynced(t *testing.T, e *Engine) {
	t.Helper()
	item := &increment{key: rowKey(t, &plainShape, []byte("p"), 1), done: make(chan error, 1)}
	succeed(t, e.Submit(0, item))
	succeed(t, <-item.done)
}

// The cut of a damaged block begins at the last key before it that can be read.
func TestCutKeepsTheSyncCounts(t *testing.T) {
	fs := vfs.NewMem()
	e := mustOpen(t, testConfig(), fs)
	commitSynced(t, e)
	lowest := append([]byte(keyRowStore), 0)
	succeed(t, e.Quiesce(t.Context(), func() error { return e.Cut(lowest, record.AppendSpacePrefix(nil, 1, 0)) }))
	succeed(t, e.Close())

	e = mustOpen(t, testConfig(), fs)
	defer e.Close()
	succeed(t, e.HandleLostWrites(func() error { return errors.New("an intact log counts as damaged") }))
}

// An emptied log has no hole.
func TestWorkspaceAsksTheSyncCounts(t *testing.T) {
	cfg := testConfig()
	cfg.Dir, cfg.DiskReserve = filepath.Join(t.TempDir(), "data"), 0
	fs := unsyncedDisk()
	succeed(t, mustOpen(t, cfg, fs).Close())
	e := mustOpen(t, cfg, fs)
	commitSynced(t, e)
	succeed(t, e.Close())
	lostRows := func() bool {
		w, err := NewWorkspace()
		succeed(t, err)
		defer w.Close()
		s, err := w.Open(cfg.Dir)
		succeed(t, err)
		return s.LostRows
	}
	if lostRows() {
		t.Error("an intact directory has lost rows")
	}

	succeed(t, os.Remove(filepath.Join(cfg.Dir, rowsDir, stopmark.Name))) // as after a crash
	logs, err := filepath.Glob(filepath.Join(cfg.Dir, rowsDir, "*.log"))
	succeed(t, err)
	succeed(t, os.Truncate(slices.Max(logs), 0))
	if !lostRows() {
		t.Error("the loss of a synced batch is not reported")
	}

	succeed(t, os.Remove(filepath.Join(cfg.Dir, metaDir, syncedName)))
	if lostRows() {
		t.Error("a directory without the file, as of an older release, has lost rows")
	}
}
