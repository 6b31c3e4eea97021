package storage_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// fingerprint has the content, the mode and the modification time of all that is under a directory.
func fingerprint(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // a directory has none
		all[path] = fmt.Sprint(info.Mode(), info.ModTime(), sha256.Sum256(content))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

type syncedWrite struct {
	key, fragment []byte
	done          chan error
}

func (w syncedWrite) Bytes() int             { return len(w.fragment) }
func (w syncedWrite) Stage(b *storage.Batch) { b.Merge(w.key, w.fragment) }
func (w syncedWrite) Done(err error)         { w.done <- err }

func TestWorkspaceReadsTheLogAndChangesNothing(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := kit.Store()
	cfg.Dir = t.TempDir()
	snapshot := t.TempDir()
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)

	running := kit.Open(t, vfs.Default, cfg)
	key := kit.Rows.Key("p", 1)
	for i, text := range []string{"first", "second"} {
		write := syncedWrite{key: key, fragment: kit.Fragment(int64(i+1), text), done: make(chan error, 1)}
		check(running.Submit(0, write))
		check(<-write.done)
	}
	check(os.CopyFS(snapshot, os.DirFS(cfg.Dir)))
	check(running.Close())
	before := fingerprint(t, snapshot)

	w, err := storage.NewWorkspace()
	check(err)
	stopped, err := w.Open(snapshot)
	check(err)
	cursor, err := stopped.Cursor(key, nil)
	check(err)
	if !cursor.Seek(key) {
		t.Fatalf("the row in the log is missing (%v)", cursor.Err())
	}
	if value, err := cursor.Value(); err != nil || string(value) != string(kit.Fragment(2, "second")) {
		t.Errorf("the row is %q (%v), want the merge of both writes", value, err)
	}
	check(cursor.Close())
	if stopped.Meta().Set("key", []byte("value")) == nil {
		t.Error("a write is accepted")
	}
	check(w.Close())

	if after := fingerprint(t, snapshot); !maps.Equal(before, after) {
		t.Errorf("the directory has changed:\nbefore %v\n after %v", before, after)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("temporary files are left: %v", left)
	}
}
