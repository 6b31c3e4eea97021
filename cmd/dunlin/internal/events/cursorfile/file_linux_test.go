package cursorfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// watchedTail is a tail whose output is a regular file. It has printed an event after the cursor "1".
type watchedTail struct {
	*Keeper
	syncs []string // each with what the cursor file held at the time
}

// startTail lets the sync of one kind of file fail.
func startTail(t *testing.T, failing string) *watchedTail {
	dir := t.TempDir()
	path := filepath.Join(dir, "cursor")
	must(t, os.WriteFile(path, []byte("1\n"), 0o600))
	out, err := os.Create(filepath.Join(t.TempDir(), "events"))
	must(t, err)
	t.Cleanup(func() { must(t, out.Close()) })
	k, err := Open(path, "all", out, 0)
	must(t, err)

	w := &watchedTail{Keeper: k}
	k.sync = func(f *os.File) error {
		kind := "directory"
		if content, err := os.ReadFile(f.Name()); err == nil {
			kind = "file with " + strings.TrimSuffix(strings.TrimSpace(string(content)), selectionLabel+"all")
		}
		saved, err := load(path, "all")
		must(t, err)
		w.syncs = append(w.syncs, fmt.Sprintf("%s, at cursor %s", kind, saved))
		if kind == failing {
			return syscall.EIO
		}
		return nil
	}
	must(t, k.Printing("start"))
	_, err = out.WriteString("event\n")
	must(t, err)
	return w
}

// Without the first sync, a power cut loses events that the cursor has passed. Without the second it
// leaves an empty cursor file, and without the third the old cursor.
func TestEventsAndCursorAreSyncedBeforeTheRename(t *testing.T) {
	w := startTail(t, "")
	must(t, w.Mark(t.Context(), "2"))
	want := []string{"file with event, at cursor 1", "file with 2, at cursor 1", "directory, at cursor 2"}
	if !slices.Equal(w.syncs, want) {
		t.Errorf("the syncs are %q, want %q", w.syncs, want)
	}
}

func TestAFailedSyncKeepsTheOldCursor(t *testing.T) {
	for _, failing := range []string{"file with event", "file with 2"} {
		w := startTail(t, failing)
		if err := w.Mark(t.Context(), "2"); err == nil {
			t.Errorf("the failed sync of the %s is not reported", failing)
		}
		if saved, err := load(w.path, "all"); saved != "1" {
			t.Errorf("after the failed sync of the %s, the cursor is %q: %v", failing, saved, err)
		}
	}
}

// The other tests replace the sync. Linux refuses to sync a pipe, which shows that this one is real.
func TestSyncReachesTheSystem(t *testing.T) {
	k, err := Open(filepath.Join(t.TempDir(), "cursor"), "all", io.Discard, 0)
	must(t, err)
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	defer w.Close()
	if k.sync(w) == nil {
		t.Error("the sync of a pipe has succeeded")
	}
}

func TestTheFileKeepsItsMode(t *testing.T) {
	for _, mode := range []fs.FileMode{0o664, 0o600, 0o444} {
		w := startTail(t, "")
		must(t, os.Chmod(w.path, mode))
		must(t, w.Mark(t.Context(), "2"))
		info, err := os.Stat(w.path)
		must(t, err)
		if info.Mode() != mode {
			t.Errorf("the mode was %v, and is %v", mode, info.Mode())
		}
	}
}
