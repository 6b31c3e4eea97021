package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// flippingFS flips a bit in each read that a function makes, as a faulty cable or controller might.
type flippingFS struct {
	vfs.FS
	function string
}

func (f flippingFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(path, options...)
	if err != nil {
		return nil, err
	}
	return flippingFile{file, f.function}, nil
}

type flippingFile struct {
	vfs.File
	function string
}

func (f flippingFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	if n > 0 && bytes.Contains(debug.Stack(), []byte(f.function)) {
		p[0] ^= 1
	}
	return n, err
}

// TestWrongReadDuringExciseLosesNothing: Pebble would take the checksum error for the end of the file.
func TestWrongReadDuringExciseLosesNothing(t *testing.T) {
	for _, side := range []string{"Left", "Right"} {
		t.Run(side, func(t *testing.T) {
			ended := make(chan error, 2)
			env := testEnv(flippingFS{vfs.NewMem(), "determine" + side + "TableBounds"})
			env.Simulated, env.Fatal = false, func(err error) { ended <- err }
			e, err := Open(testConfig(), env) // never closed, as by a process that exits
			succeed(t, err)
			for n := range 200 {
				succeed(t, e.hints.Set([]byte{1, byte(n)}, sealedValue(n), nil))
			}
			succeed(t, e.hints.Flush())
			go func() {
				span := pebble.KeyRange{Start: []byte{1, 50}, End: []byte{1, 150}}
				ended <- fmt.Errorf("the excise has ended: %v", e.hints.Excise(t.Context(), span))
			}()
			if err := <-ended; !errors.Is(err, pebble.ErrCorruption) || e.fault.err() == nil {
				t.Fatalf("the engine has not stopped: %v", err)
			}
		})
	}
}

// TestCutSeesDamageUnderARangeDeletion: a read of the store seeks past the damaged block, but the excise
// would read it.
func TestCutSeesDamageUnderARangeDeletion(t *testing.T) {
	const keys, damaged = 1000, 500
	key := func(n int) []byte { return fmt.Appendf(tableSpan(plainShape.Table).Lower, "%04d", n) }
	for side, cut := range map[string][2]int{"lower": {damaged, 600}, "upper": {400, damaged}} {
		t.Run(side, func(t *testing.T) {
			fs := vfs.NewMem()
			env := testEnv(fs)
			env.Simulated = false // so that no compaction applies the range deletion
			fatal := make(chan error, 1)
			env.Fatal = func(err error) { fatal <- err }
			e, err := Open(testConfig(), env)
			succeed(t, err)
			for n := range keys {
				succeed(t, e.rows.Set(key(n), incompressible(n), pebble.NoSync))
			}
			succeed(t, e.rows.Flush())
			flipBitOf(t, e, fs, incompressible(damaged)[100:132])
			succeed(t, e.rows.DeleteRange(key(300), key(700), nil))

			ended := make(chan error, 1)
			go func() { ended <- e.Cut(key(cut[0]), key(cut[1])) }()
			select {
			case err := <-fatal:
				t.Fatalf("the damage has stopped the engine: %v", err)
			case err := <-ended:
				if !errors.Is(err, ErrCorrupt) {
					t.Errorf("the cut ends with %v", err)
				}
			}
			defer e.Close()
			succeed(t, e.rows.Flush()) // which carries out an excise that overlaps the memtable
			lost := 0
			for n := range keys {
				got, _, err := get(e.rows, key(n))
				if (n < 300 || n >= 700) && (err != nil || !bytes.Equal(got, incompressible(n))) {
					lost++
				}
			}
			if lost > 0 {
				t.Errorf("%d keys outside the cut are lost", lost)
			}
		})
	}
}

// TestWorkspaceRefusesAnExciseAtDamage: an excise that overlaps the memtable waits in the log, and each
// recovery repeats it.
func TestWorkspaceRefusesAnExciseAtDamage(t *testing.T) {
	const keys, damaged = 1000, 500
	key := func(n int) []byte { return fmt.Appendf(tableSpan(plainShape.Table).Lower, "%04d", n) }
	dir, cfg := t.TempDir(), testConfig()
	t.Chdir(dir)                          // for flipBitOf
	cfg.Dir = filepath.Join(dir, cfg.Dir) // its lock is never released
	fatal := make(chan error, 1)
	env := testEnv(vfs.Default)
	env.Simulated, env.Fatal = false, func(err error) { fatal <- err }
	e, err := Open(cfg, env) // never closed, as by a process that exits
	succeed(t, err)
	for n := range keys {
		succeed(t, e.rows.Set(key(n), incompressible(n), pebble.NoSync))
	}
	succeed(t, e.rows.Flush())
	flipBitOf(t, e, vfs.Default, incompressible(damaged)[100:132])
	succeed(t, e.rows.Set(key(450), nil, pebble.Sync))
	e.rows.TestOnlyWaitForCleaning()                                                                    // so that no file vanishes during the copy
	go func() { _ = e.rows.Excise(t.Context(), pebble.KeyRange{Start: key(400), End: key(damaged)}) }() // its flush fails
	<-fatal
	succeed(t, os.CopyFS("snapshot", os.DirFS("data")))

	w, err := NewWorkspace()
	succeed(t, err)
	defer w.Close()
	if _, err := w.Open("snapshot"); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "while part of it is removed") {
		t.Errorf("the recovery ends with %v", err)
	}
}

// incompressible returns a value that lies unchanged in a table file.
func incompressible(n int) []byte {
	value := make([]byte, 256)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(value) // it never fails
	return value
}

// flipBitOf damages the table file of the row store that has some bytes.
func flipBitOf(t *testing.T, e *Engine, fs vfs.FS, text []byte) {
	t.Helper()
	levels, err := e.rows.SSTables()
	succeed(t, err)
	for _, file := range slices.Concat(levels...) {
		name := fmt.Sprintf("data/rows/%s.sst", file.BackingSSTNum)
		at := bytes.Index(readAll(t, fs, name), text)
		if at < 0 {
			continue
		}
		f, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified) // in place, since Pebble has it open
		succeed(t, err)
		_, err = f.WriteAt([]byte{text[0] ^ 1}, int64(at))
		succeed(t, errors.Join(err, f.Close()))
		return
	}
	t.Fatal("no table file has the bytes")
}
