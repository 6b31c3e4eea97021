package storage

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// filesWith lists the files below the data directory that have some bytes.
func filesWith(t *testing.T, fs vfs.FS, dir string, what []byte) (files []string) {
	t.Helper()
	for _, store := range []string{rowsDir, hintsDir} {
		names, err := fs.List(filepath.Join(dir, store))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			info, err := fs.Stat(filepath.Join(dir, store, name))
			if err != nil || info.IsDir() {
				continue // it has just gone
			}
			f, err := fs.Open(filepath.Join(dir, store, name))
			if err != nil {
				continue
			}
			b := make([]byte, info.Size())
			_, _ = f.ReadAt(b, 0) // what a file has less than it had is not there
			if err := f.Close(); err != nil {
				t.Error(err)
			}
			if bytes.Contains(b, what) {
				files = append(files, store+"/"+name)
			}
		}
	}
	return files
}

// TestWipe: what was deleted stays in files, and none is left afterwards: not in tables of any level,
// of which a part was cut away, nor in logs that are written over. What was not deleted stays.
func TestWipe(t *testing.T) {
	fs := vfs.NewMem()
	e := mustOpen(t, testConfig(), fs)
	defer e.Close()
	secret := []byte("Mr Badger owes 40 pounds")
	row := func(n int, text []byte) (key, value []byte) {
		r := record.Row{Liveness: record.Liveness{Timestamp: 1}, Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: text}}}
		return rowKey(t, &plainShape, []byte("p"), n), r.Append(nil)
	}
	write := func(from, to int, text []byte) {
		t.Helper()
		for n := from; n < to; n++ {
			key, value := row(n, text)
			put(t, e, key, value)
		}
	}
	write(0, 10, []byte("before"))
	write(10, 20, secret)
	write(20, 30, []byte("after"))
	if err := e.rows.Flush(); err != nil {
		t.Fatal(err)
	}
	first, _ := row(0, nil)
	last, _ := row(40, nil)
	if err := e.rows.Compact(t.Context(), first, last, false); err != nil { // to the last level
		t.Fatal(err)
	}
	write(30, 35, secret)
	hint := []byte("a hint")
	if err := e.Hints().Write([]HintPair{{Key: hint, Value: secret}}, true); err != nil {
		t.Fatal(err)
	}
	if err := e.Hints().Delete(hint, append(hint, 0)); err != nil {
		t.Fatal(err)
	}
	lower, _ := row(10, nil)
	upper, _ := row(20, nil)
	if err := e.Cut(lower, upper); err != nil {
		t.Fatal(err)
	}
	for n := 30; n < 35; n++ {
		key, _ := row(n, nil)
		err := e.Rewrite(t.Context(), 0, func(b *Batch) error {
			b.Delete(key)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(filesWith(t, fs, e.cfg.Dir, secret)) < 2 {
		t.Errorf("what was deleted is in %v: the test shows nothing", filesWith(t, fs, e.cfg.Dir, secret))
	}
	began := time.Now()
	if err := e.Wipe(t.Context(), []Span{{Lower: first, Upper: last}}); err != nil {
		t.Fatal(err)
	}
	if files := filesWith(t, fs, e.cfg.Dir, secret); len(files) > 0 {
		t.Errorf("after %s what was deleted is still in %v", time.Since(began), files)
	}
	n := 0
	for i := range 40 {
		key, want := row(i, map[bool][]byte{true: []byte("before"), false: []byte("after")}[i < 10])
		if value, ok, err := get(e.rows, key); err != nil {
			t.Fatal(err)
		} else if ok && bytes.Equal(value, want) {
			n++
		}
	}
	if n != 20 {
		t.Errorf("%d of 20 rows are left", n)
	}
}

// TestWipeKeepsWhatItCannotRead: a row that cannot be read when its file is rewritten is there
// once it can be read again.
func TestWipeKeepsWhatItCannotRead(t *testing.T) {
	fs := vfs.NewMem()
	e := mustOpen(t, testConfig(), fs)
	texts := make([][]byte, 30) // each has a block
	for n := range texts {
		texts[n] = make([]byte, 40<<10)
		rand.NewChaCha8([32]byte{byte(n)}).Read(texts[n])
		r := record.Row{Liveness: record.Liveness{Timestamp: 1}, Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: texts[n]}}}
		put(t, e, rowKey(t, &plainShape, []byte("p"), n), r.Append(nil))
	}
	row := func(n int) []byte { return rowKey(t, &plainShape, []byte("p"), n) }
	if err := errors.Join(e.rows.Flush(), e.rows.Compact(t.Context(), row(0), row(30), false), e.Cut(row(0), row(20)), e.Close()); err != nil {
		t.Fatal(err)
	}
	files := filesWith(t, fs, e.cfg.Dir, texts[20])
	if len(files) == 0 {
		t.Fatal("the row is in no file")
	}
	flip := func() {
		t.Helper()
		for _, name := range files {
			f, err := fs.OpenReadWrite(filepath.Join(e.cfg.Dir, name), vfs.WriteCategoryUnspecified)
			if err != nil {
				continue // a log that has gone
			}
			info, err := f.Stat()
			if err != nil {
				t.Fatal(err)
			}
			b := make([]byte, info.Size())
			_, _ = f.ReadAt(b, 0)
			at := bytes.Index(b, texts[20][100:])
			if at >= 0 {
				_, err = f.WriteAt([]byte{b[at-1] ^ 1}, int64(at-1))
			}
			if err = errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
	}
	flip()
	e = mustOpen(t, testConfig(), fs)
	defer e.Close()
	if err := e.Wipe(t.Context(), nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the row was read: %v", err)
	}
	flip()
	if _, ok, err := get(e.rows, row(20)); !ok || err != nil {
		t.Errorf("the row is gone: %v", err)
	}
}
