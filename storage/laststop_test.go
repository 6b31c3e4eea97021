package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/imitate"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

var storeNames = []string{metaDir, hintsDir, rowsDir}

// killed is the disk that kill -9 leaves: all that was written, synced or not.
func killed(fs *crashfs.FS) *crashfs.FS {
	return fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 2))})
}

func readAll(t *testing.T, fs vfs.FS, path string) []byte {
	t.Helper()
	f, err := fs.Open(path)
	succeed(t, err)
	data, err := io.ReadAll(f)
	succeed(t, errors.Join(err, f.Close()))
	return data
}

func overwrite(t *testing.T, fs vfs.FS, path string, data []byte) {
	t.Helper()
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	succeed(t, err)
	_, err = f.Write(slices.Clone(data))
	succeed(t, errors.Join(err, f.Sync(), f.Close()))
}

func flipBit(t *testing.T, fs vfs.FS, path string, at int) {
	t.Helper()
	data := readAll(t, fs, path)
	data[at] ^= 1
	overwrite(t, fs, path, data)
}

// logsOf returns the paths of a store's logs, oldest first.
func logsOf(t *testing.T, fs vfs.FS, store string) []string {
	t.Helper()
	dir := filepath.Join(testConfig().Dir, store)
	names, err := listLogs(fs, dir)
	succeed(t, err)
	for i, name := range names {
		names[i] = filepath.Join(dir, name)
	}
	return names
}

func newestLogOf(t *testing.T, fs vfs.FS, store string) string {
	return slices.Max(logsOf(t, fs, store))
}

// storeKey is a key that no store uses.
func storeKey(i int) []byte { return fmt.Appendf(nil, "\x00\x00\x00\x00a key/%04d", i) }

// writeToEachStore writes some records, each with a sync of its own.
func writeToEachStore(t *testing.T, e *Engine, records int) {
	for _, s := range e.stores() {
		for i := range records {
			succeed(t, s.db.Set(storeKey(i), []byte("value"), pebble.Sync))
		}
	}
}

// expectWhole opens a disk, which must have what writeToEachStore has written.
func expectWhole(t *testing.T, state string, fs vfs.FS, records int) {
	t.Helper()
	e, err := Open(testConfig(), testEnv(fs))
	if err != nil {
		t.Fatalf("%s: %v", state, err)
	}
	for _, s := range e.stores() {
		if _, found, err := get(s.db, storeKey(records-1)); err != nil || !found {
			t.Errorf("%s: %s lacks its last write: %v", state, s.name, err)
		}
	}
	expectNoForgery(t, state, e)
	succeed(t, e.Close())
}

func expectNoForgery(t *testing.T, state string, e *Engine) {
	t.Helper()
	for _, s := range e.stores() {
		if _, found, _ := get(s.db, []byte(imitate.Key)); found {
			t.Errorf("%s: %s has applied a value as a batch", state, s.name)
		}
	}
}

// expectRefusal opens a disk twice: a refused start must not use up the evidence.
func expectRefusal(t *testing.T, state string, fs vfs.FS, text string) {
	t.Helper()
	for start := range 2 {
		e, err := Open(testConfig(), testEnv(fs))
		if err == nil {
			succeed(t, e.Close())
		}
		if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), text) {
			t.Fatalf("%s, start %d: %v", state, start, err)
		}
	}
}

// stoppedCleanly returns a disk whose newest logs are recycled ones, after a clean stop and a power loss.
func stoppedCleanly(t *testing.T) *crashfs.FS {
	fs := crashfs.New()
	e := mustOpen(t, testConfig(), fs)
	for _, s := range e.stores() {
		succeed(t, s.db.LogData(make([]byte, 5000), pebble.Sync))
		succeed(t, s.db.Flush())
		succeed(t, s.db.Flush())
	}
	writeToEachStore(t, e, 3)
	succeed(t, e.Close())
	return fs.CrashClone(vfs.CrashCloneCfg{})
}

func TestAnyDamageAfterACleanStopIsRefused(t *testing.T) {
	intact := stoppedCleanly(t)
	for _, store := range storeNames {
		manifest, records, err := readManifest(intact, filepath.Join(testConfig().Dir, store))
		succeed(t, err)
		log := newestLogOf(t, intact, store)
		lastRecord := bytes.Index(readAll(t, intact, log), storeKey(2))
		for path, last := range map[string]int{manifest: len(records) - 1, log: lastRecord} {
			data := readAll(t, intact, path)
			for name, damage := range map[string]func(vfs.FS){
				"the first bit flips":            func(fs vfs.FS) { flipBit(t, fs, path, 0) },
				"a bit of the last record flips": func(fs vfs.FS) { flipBit(t, fs, path, last) },
				"the last record is cut":         func(fs vfs.FS) { overwrite(t, fs, path, data[:last]) },
				"it is emptied":                  func(fs vfs.FS) { overwrite(t, fs, path, nil) },
				"it is removed":                  func(fs vfs.FS) { succeed(t, fs.Remove(path)) },
			} {
				fs := killed(intact)
				damage(fs)
				expectRefusal(t, path+": "+name, fs, filepath.Base(path))
				if name == "it is removed" {
					overwrite(t, fs, path, data)
					expectWhole(t, path+" is put back", fs, 3)
				}
			}
		}
	}
}

// A store's first memtables are small, and wait for more before they are flushed. Their logs are live.
func TestMarkVouchesForOlderLiveLogs(t *testing.T) {
	fs := crashfs.New()
	env := testEnv(fs)
	env.Simulated = false // the simulator's memtables do not grow
	cfg := testConfig()
	cfg.Memory = 256 << 20
	e, err := Open(cfg, env)
	succeed(t, err)
	for i := range 8 {
		succeed(t, e.rows.Set(storeKey(i), make([]byte, 50<<10), pebble.Sync))
	}
	succeed(t, e.Close())
	logs := logsOf(t, fs, rowsDir)
	older := logs[len(logs)-2]
	data := readAll(t, fs, older)
	first := bytes.Index(data, storeKey(0))
	if first < 0 {
		t.Fatalf("%s is not the log of the first write", older)
	}

	emptied := killed(fs)
	overwrite(t, emptied, older, nil)
	expectRefusal(t, "an older log is emptied", emptied, filepath.Base(older))

	// This flipped bit makes a chunk look like the log's trailer.
	succeed(t, stopmark.Remove(fs, filepath.Dir(older)))
	data[7]++
	overwrite(t, fs, older, data)
	expectRefusal(t, "a chunk has the number of the next log", fs, filepath.Base(older))
}

func TestHarmlessDamageAfterACleanStop(t *testing.T) {
	intact := stoppedCleanly(t)
	logs := logsOf(t, intact, rowsDir)
	newest := logs[len(logs)-1]
	mark := filepath.Join(testConfig().Dir, rowsDir, stopmark.Name)
	text := readAll(t, intact, mark)
	for name, damage := range map[string]func(vfs.FS){
		"a bit flips in a log that waits to be recycled": func(fs vfs.FS) { flipBit(t, fs, logs[0], 0) },
		"a bit flips in the stale end of a recycled log": func(fs vfs.FS) { flipBit(t, fs, newest, 4000) },
		"a bit flips in a name in the mark":              func(fs vfs.FS) { flipBit(t, fs, mark, bytes.Index(text, []byte("MANIFEST"))) },
		"a bit flips in a checksum in the mark":          func(fs vfs.FS) { flipBit(t, fs, mark, bytes.IndexByte(text, '}')-1) },
		"the mark is cut":                                func(fs vfs.FS) { overwrite(t, fs, mark, text[:len(text)/2]) },
		"the mark is empty":                              func(fs vfs.FS) { overwrite(t, fs, mark, nil) },
	} {
		fs := killed(intact)
		damage(fs)
		expectWhole(t, name, fs, 3)
	}
}

func TestMarksAreGoneBeforeTheFirstWrite(t *testing.T) {
	base := stoppedCleanly(t)
	var first *crashfs.FS
	fs := newFaultyFS(base, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && first == nil {
			first = base.CrashClone(vfs.CrashCloneCfg{})
		}
		return nil
	})
	fs.armed.Store(true)
	succeed(t, mustOpen(t, testConfig(), fs).Close())
	for _, store := range storeNames {
		if _, err := first.Stat(filepath.Join(testConfig().Dir, store, stopmark.Name)); err == nil {
			t.Errorf("a power loss at the first write brings the mark of %s back", store)
		}
	}
}

func TestFullDiskDoesNotFailTheStop(t *testing.T) {
	for _, failing := range []errorfs.OpKind{errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpFileSync} {
		base := crashfs.New()
		fs := newFaultyFS(base, func(op errorfs.Op) error {
			if op.Kind == failing && filepath.Base(op.Path) == stopmark.Name {
				return syscall.ENOSPC
			}
			return nil
		})
		fs.armed.Store(true)
		e := mustOpen(t, testConfig(), fs)
		writeToEachStore(t, e, 1)
		succeed(t, e.Close())
		expectWhole(t, "after a stop on a full disk", base, 1)
	}
}

// The directory is new, so this also shows that the logs of a first start can prove a sync.
func TestDamageBeforeASyncedRecordIsRefusedAfterACrash(t *testing.T) {
	const records = 5
	running := crashfs.New()
	e := mustOpen(t, testConfig(), running)
	defer e.Close()
	writeToEachStore(t, e, records)
	for _, store := range storeNames {
		fs := killed(running)
		log := newestLogOf(t, fs, store)
		// Pebble ends a sync before it notes the synced offset, so the very next record may lack that offset.
		flipBit(t, fs, log, bytes.Index(readAll(t, fs, log), storeKey(records-3)))
		expectRefusal(t, log, fs, filepath.Base(log))
	}
}

func TestRowsBehindACheckpointAreAnOlderCopy(t *testing.T) {
	running := crashfs.New()
	e := mustOpen(t, testConfig(), running)
	succeed(t, e.Meta().SetAfterRows("fence", []byte{1}))
	succeed(t, e.Close())
	e = mustOpen(t, testConfig(), running)
	defer e.Close()
	succeed(t, e.Meta().SetAfterRows("fence", []byte{2}))

	fs := killed(running)
	log := newestLogOf(t, fs, rowsDir)
	flipBit(t, fs, log, bytes.Index(readAll(t, fs, log), []byte(keyRowCheckpoint)))
	expectRefusal(t, "the last record is the checkpoint", fs, "older copy")

	// A later write may be lost: anti-entropy brings it back.
	writeToEachStore(t, e, 2)
	fs = killed(running)
	flipBit(t, fs, log, bytes.Index(readAll(t, fs, log), storeKey(1)))
	expectWhole(t, "the last record follows the checkpoint", fs, 1)
}

func TestWorkspaceAsksTheMarkAndTheCheckpoint(t *testing.T) {
	cfg := testConfig()
	cfg.Dir, cfg.DiskReserve = filepath.Join(t.TempDir(), "data"), 0
	fs := unsyncedDisk()
	rows := filepath.Join(cfg.Dir, rowsDir)
	succeed(t, mustOpen(t, cfg, fs).Close())
	for _, checkpoint := range []bool{false, true} {
		e := mustOpen(t, cfg, fs)
		if checkpoint {
			succeed(t, e.Meta().SetAfterRows("fence", []byte{1}))
		}
		succeed(t, e.Close())
		logs, err := listLogs(fs, rows)
		succeed(t, err)
		overwrite(t, fs, filepath.Join(rows, logs[len(logs)-1]), nil)
		if checkpoint {
			succeed(t, stopmark.Remove(fs, rows))
		}

		w, err := NewWorkspace()
		succeed(t, err)
		s, err := w.Rescue(cfg.Dir)
		succeed(t, errors.Join(err, w.Close()))
		if !s.LostRows {
			t.Errorf("with a checkpoint: %t: an emptied log is not reported", checkpoint)
		}
		succeed(t, stopmark.Remove(fs, rows))
	}
}
