package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// readRule says whether a read of a table file fails.
type readRule func(path string, from, to int64) bool

// wornFS fails reads of table files and of unsealed rows with EIO, by a rule that a test may change.
type wornFS struct {
	vfs.FS
	rule atomic.Pointer[readRule]
}

func (w *wornFS) fail(rule readRule) { w.rule.Store(&rule) }
func (w *wornFS) recover()           { w.rule.Store(nil) }

func (w *wornFS) failAt(path string, at int64) {
	w.fail(func(p string, from, to int64) bool { return p == path && from <= at && at < to })
}

func (w *wornFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := w.FS.Open(path, options...)
	if ext := filepath.Ext(path); err != nil || (ext != ".sst" && ext != ".log") {
		return file, err
	}
	return wornFile{file, path, w}, nil
}

type wornFile struct {
	vfs.File
	path string
	fs   *wornFS
}

func (f wornFile) ReadAt(p []byte, at int64) (int, error) {
	if rule := f.fs.rule.Load(); rule != nil && (*rule)(f.path, at, at+int64(len(p))) {
		return 0, &fs.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	return f.File.ReadAt(p, at)
}

// openWorn is open on a disk that may fail reads. The start does not cache the small file's block at
// a third of its size.
func (l *layered) openWorn(t *testing.T, fatal func(error)) (*Engine, *wornFS) {
	disk := &wornFS{FS: l.fs}
	env := testEnv(disk)
	env.Simulated, env.Fatal = false, fatal
	disk.failAt(l.small, l.size/3)
	e, err := Open(testConfig(), env)
	succeed(t, err)
	disk.recover()
	_, err = e.Repairer.RetryUnreadable(t.Context())
	succeed(t, err)
	e.NoteWindow(sealedKey(0))
	e.NoteWindow(sealedKey(sealedRows - 1))
	return e, disk
}

// expectFiles retries the unreadable files until the lists have the small file as wanted.
func (l *layered) expectFiles(t *testing.T, e *Engine, needed, replaced bool) {
	t.Helper()
	name := strings.TrimPrefix(l.small, "data/")
	for range 3 {
		_, err := e.Repairer.RetryUnreadable(t.Context())
		succeed(t, err)
		if a, b := e.Repairer.UnreadableFiles(); slices.Contains(a, name) == needed && slices.Contains(b, name) == replaced {
			return
		}
		time.Sleep(30 * time.Second)
	}
	a, b := e.Repairer.UnreadableFiles()
	t.Fatalf("%s: unreadable are %q, and replaced %q", name, a, b)
}

func (l *layered) expectAllRows(t *testing.T, e *Engine) {
	t.Helper()
	if left := contents(t, e); !maps.EqualFunc(left, l.rows, bytes.Equal) {
		t.Errorf("%d of %d rows are left", len(left), len(l.rows))
	}
}

// withWornDisk runs a test on a layered store, in virtual time.
func withWornDisk(t *testing.T, test func(*testing.T, *layered, *Engine, *wornFS)) {
	l := newLayered(t, false)
	synctest.Test(t, func(t *testing.T) {
		e, disk := l.openWorn(t, func(err error) { t.Error(err) })
		defer e.Close()
		synctest.Wait()
		test(t, l, e, disk)
	})
}

// TestUnreadableBlockIsDamage: a read error is located and dropped like a flipped bit, also if the
// sector has the footer of a file that Pebble has opened before.
func TestUnreadableBlockIsDamage(t *testing.T) {
	for _, withFooter := range []bool{false, true} {
		t.Run(fmt.Sprint("with the footer: ", withFooter), func(t *testing.T) {
			withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
				disk.fail(func(path string, from, to int64) bool {
					return path == l.small && ((from <= l.size/3 && l.size/3 < to) || (withFooter && to == l.size))
				})
				err := readSpan(e, tableSpan(9))
				corrupt, ok := errors.AsType[*CorruptError](err)
				if !ok || !errors.Is(err, ErrUnreadable) || !strings.Contains(err.Error(), l.small) {
					t.Fatalf("the read ends with %v", err)
				}
				l.expectFiles(t, e, true, false)
				found, err := e.Repairer.FindDamage(t.Context(), corrupt.At)
				if err != nil || len(found) != 1 || !found[0].Unreadable {
					t.Fatalf("found %+v, %v", found, err)
				}
				d := found[0]
				drop := func() error { return e.Repairer.DropDamage(t.Context(), d, func([]byte) bool { return true }) }
				if err = e.Quiesce(t.Context(), drop); withFooter && errors.Is(err, ErrCorrupt) {
					d, err = e.Repairer.WidenDamage(d)
					succeed(t, err)
					err = e.Quiesce(t.Context(), drop)
				}
				succeed(t, err)
				left := contents(t, e)
				for key := range l.rows {
					if left[key] == nil && (!l.top[key] || !d.Doubted.Has([]byte(key))) {
						t.Fatalf("row %x is lost, and was not in doubt or not in the file", key)
					}
				}
				l.expectFiles(t, e, false, true)
				succeed(t, e.rows.Compact(t.Context(), []byte{0}, []byte{0xff, 0xff}, false))
			})
		})
	}
}

// TestCompactionReportsUnreadableBlock: no read of rows is needed to find the place.
func TestCompactionReportsUnreadableBlock(t *testing.T) {
	withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
		disk.failAt(l.small, l.size/3)
		err := e.rows.Compact(t.Context(), []byte{0}, []byte{0xff, 0xff}, false)
		if !errors.Is(err, ErrUnreadable) {
			t.Fatalf("the compaction ends with %v", err)
		}
		places, err := e.Repairer.RetryUnreadable(t.Context())
		if err != nil || len(places) != 1 {
			t.Fatalf("found %v, %v", places, err)
		}
		if found, err := e.Repairer.FindDamage(t.Context(), places[0].At); err != nil || len(found) != 1 {
			t.Fatalf("at that place: %+v, %v", found, err)
		}
		disk.recover()
		l.expectFiles(t, e, false, false)
		l.expectAllRows(t, e)
	})
}

// TestUnreadableBarrierIsRemoved: that file has no rows, so no repair would ever replace it.
func TestUnreadableBarrierIsRemoved(t *testing.T) {
	withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
		const barrier = "\xff\x00"
		succeed(t, e.rows.Set([]byte(barrier), nil, nil))
		succeed(t, e.rows.Flush())
		levels, err := e.rows.SSTables()
		succeed(t, err)
		for _, table := range slices.Concat(levels...) {
			if string(table.Smallest.UserKey) == barrier {
				l.small = fmt.Sprintf("data/rows/%s.sst", table.BackingSSTNum)
			}
		}
		disk.failAt(l.small, 0)
		if _, _, err := get(e.rows, []byte(barrier)); !errors.Is(err, ErrUnreadable) {
			t.Fatalf("the read ends with %v", err)
		}
		l.expectFiles(t, e, false, true)
		l.expectAllRows(t, e)
	})
}

// TestSingleReadErrorIsRetried, and is not reported.
func TestSingleReadErrorIsRetried(t *testing.T) {
	withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
		var reads atomic.Int64
		disk.fail(func(string, int64, int64) bool { return reads.Add(1)%2 == 1 })
		l.expectAllRows(t, e)
		if needed, _ := e.Repairer.UnreadableFiles(); len(needed) > 0 || reads.Load() == 0 {
			t.Errorf("after %d reads, %q are unreadable", reads.Load(), needed)
		}
	})
}

// TestFailingDiskIsNoDamage: while no file can be read, a salvage skips no block.
func TestFailingDiskIsNoDamage(t *testing.T) {
	withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
		disk.fail(func(string, int64, int64) bool { return true })
		if err := readSpan(e, tableSpan(9)); !errors.Is(err, syscall.EIO) || errors.Is(err, ErrCorrupt) {
			t.Errorf("the read ends with %v", err)
		}
		all := &Damage{From: tableSpan(9).Lower, To: tableSpan(9).Upper}
		if e.Repairer.DropDamage(t.Context(), all, func([]byte) bool { return true }) == nil {
			t.Error("blocks were dropped")
		}
		if needed, _ := e.Repairer.UnreadableFiles(); len(needed) == 0 {
			t.Error("no file is reported")
		}
		disk.recover()
		l.expectFiles(t, e, false, false)
		l.expectAllRows(t, e)
	})
}

// TestRenewedFilterCostsNoCachedBlock: the rewrite of a file for its filter has no witness. It must not
// skip a block that only Pebble's cache can still supply.
func TestRenewedFilterCostsNoCachedBlock(t *testing.T) {
	withWornDisk(t, func(t *testing.T, l *layered, e *Engine, disk *wornFS) {
		l.expectAllRows(t, e) // fills the cache
		disk.failAt(l.small, l.size/3)
		if err := e.runs.Renew(t.Context(), runs.PhysicalSpan(tableSpan(9))); !errors.Is(err, ErrUnreadable) {
			t.Errorf("the rewrite ends with %v", err)
		}
		disk.recover()
		l.expectAllRows(t, e)
	})
}

// TestUnreadableFilterCostsNoRow, and lookups work again.
func TestUnreadableFilterCostsNoRow(t *testing.T) {
	l := newLayered(t, false)
	filter := filterOffset(t, l)
	e, disk := l.openWorn(t, func(err error) { t.Error(err) })
	defer e.Close()
	disk.failAt(l.small, filter)
	if _, err := e.Get(sealedKey(layeredRows)); !errors.Is(err, ErrUnreadable) {
		t.Fatalf("the lookup does not meet the error: %v", err)
	}
	if doubted := dropAllDamage(t, e); len(doubted) > 0 {
		t.Errorf("%x are in doubt", doubted)
	}
	l.expectAllRows(t, e)
}

// TestReadErrorDuringExciseLosesNothing: Pebble would take the error for the end of the file.
func TestReadErrorDuringExciseLosesNothing(t *testing.T) {
	for _, side := range []string{"Left", "Right"} {
		t.Run(side, func(t *testing.T) {
			ended := make(chan error, 2)
			disk := &wornFS{FS: vfs.NewMem()}
			env := testEnv(disk)
			env.Simulated, env.Fatal = false, func(err error) { ended <- err }
			e, err := Open(testConfig(), env) // never closed, as by a process that exits
			succeed(t, err)
			for n := range 200 {
				succeed(t, e.hints.Set([]byte{1, byte(n)}, sealedValue(n), nil))
			}
			succeed(t, e.hints.Flush())
			disk.fail(func(string, int64, int64) bool {
				return bytes.Contains(debug.Stack(), []byte("determine"+side+"TableBounds"))
			})
			go func() {
				span := pebble.KeyRange{Start: []byte{1, 50}, End: []byte{1, 150}}
				ended <- fmt.Errorf("the excise has ended: %v", e.hints.Excise(t.Context(), span))
			}()
			if err := <-ended; !errors.Is(err, syscall.EIO) || e.fault.err() == nil {
				t.Fatalf("the engine has not stopped: %v", err)
			}
		})
	}
}

// TestUnreadableHintsAreNotCorrupt: their users give up what is corrupt, and no replica has a copy.
func TestUnreadableHintsAreNotCorrupt(t *testing.T) {
	disk := &wornFS{FS: vfs.NewMem()}
	e := mustOpen(t, testConfig(), disk)
	defer e.Close()
	hints := e.Hints()
	succeed(t, e.hints.Flush())
	succeed(t, hints.Write([]HintPair{{Key: []byte{2}, Value: []byte("hint")}}, true))
	succeed(t, e.hints.Flush())
	disk.fail(func(path string, from, to int64) bool { return strings.Contains(path, hintsDir) && to-from > 1 })
	err := hints.Scan([]byte{2}, []byte{3}, func(_, _ []byte) bool { return true })
	if !errors.Is(err, ErrUnreadable) || errors.Is(err, ErrCorrupt) {
		t.Errorf("the scan ends with %v", err)
	}
	if _, err := e.Repairer.RetryUnreadable(t.Context()); err != nil {
		t.Error(err)
	}
	if needed, _ := e.Repairer.UnreadableFiles(); len(needed) == 0 || !strings.HasPrefix(needed[0], "hints/") {
		t.Errorf("unreadable are %q", needed)
	}
}
