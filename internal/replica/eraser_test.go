package replica

import (
	"bytes"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/kit"
)

// filesHave reports whether any file of the row store has some text.
func filesHave(t *testing.T, fs vfs.FS, text string) bool {
	t.Helper()
	dir := fs.PathJoin(kit.Store().Dir, "rows")
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		file, err := fs.Open(fs.PathJoin(dir, name))
		if err != nil {
			continue // Pebble has just removed the file
		}
		content, _ := io.ReadAll(file) // a directory has no content
		file.Close()
		if bytes.Contains(content, []byte(text)) {
			return true
		}
	}
	return false
}

// TestErasureReachesOverwrittenRows: a row is written again after the erasure. Its old version lies
// in another source, where no read shows it.
func TestErasureReachesOverwrittenRows(t *testing.T) {
	const (
		secret   = "Mr Badger owes 40 pounds"
		erasedAt = 20
	)
	fs := vfs.NewMem()
	f := newFixture(t, fs, 2, nil)
	key := kit.Days.Key("p", 1)
	f.write(t, key, kit.Fragment(erasedAt-10, secret))
	if !filesHave(t, fs, secret) {
		t.Fatal("no file has the old version")
	}
	f.stop(t)
	f = newFixture(t, fs, 2, nil) // which writes to another generation
	defer f.stop(t)
	later := kit.Fragment(erasedAt+10, "redacted")
	f.write(t, key, later)

	left, spans, err := f.Eraser.Left(t.Context(), kit.Days.ID, []byte("p"), erasedAt)
	if left || err != nil {
		t.Fatalf("left %v, %v", left, err)
	}
	if err := f.engine.Wipe(t.Context(), spans); err != nil {
		t.Fatal(err)
	}
	if filesHave(t, fs, secret) {
		t.Error("a file still has the old version")
	}
	if got := f.stored(t, key); !bytes.Equal(got, later) {
		t.Errorf("the row is %q, want %q", got, later)
	}
}
