package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// flushCommits flushes the keys of the newest buffer's commits, and returns their table file in the store.
func flushCommits(t *testing.T, e *Engine) (name string) {
	t.Helper()
	succeed(t, e.rows.Flush())
	synctest.Wait()
	levels, err := e.rows.SSTables()
	succeed(t, err)
	for _, file := range slices.Concat(levels...) {
		if key := file.Smallest.UserKey; runs.InLogged(key) && string(runs.Logical(key)) >= "\xff\x05" {
			return fmt.Sprintf("%s/%s.sst", rowsDir, file.BackingSSTNum)
		}
	}
	t.Fatal("no table file lists commits")
	return ""
}

// crashedWithBuffer returns the directory that a kill leaves of fillLogged, after a flush.
func crashedWithBuffer(t *testing.T) (dir, commits string) {
	cfg := testConfig()
	cfg.Dir, dir = t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		e := fillLogged(t, cfg, vfs.Default)
		defer e.Close()
		commits = filepath.Join(dir, flushCommits(t, e))
		succeed(t, os.CopyFS(dir, os.DirFS(cfg.Dir)))
	})
	return dir, commits
}

func rescued(t *testing.T, dir string) *Stopped {
	w, err := NewWorkspace()
	succeed(t, err)
	t.Cleanup(func() { succeed(t, w.Close()) })
	s, err := w.Rescue(dir)
	succeed(t, err)
	return s
}

func TestRescueSavesABufferThatHasLostAllItsKeys(t *testing.T) {
	for name, damage := range map[string]func(t *testing.T, file string){
		"a flipped bit": func(t *testing.T, file string) { flipBit(t, vfs.Default, file, 5) },
		"an empty file": func(t *testing.T, file string) { succeed(t, os.Truncate(file, 0)) },
		"no file":       func(t *testing.T, file string) { succeed(t, os.Remove(file)) },
	} {
		t.Run(name, func(t *testing.T) {
			dir, commits := crashedWithBuffer(t)
			damage(t, commits)
			expectSealed(t, rescued(t, dir).RowReader, unwritten)
		})
	}
}

func TestRescueNamesTheLogsThatAStartCanAccept(t *testing.T) {
	dir, _ := crashedWithBuffer(t)
	if logs := rescued(t, dir).DamagedLogs(); len(logs) > 0 {
		t.Errorf("without damage, the rescue names %v", logs)
	}
	log, at := logWith(t, vfs.Default, dir, evictedRows)
	flipBit(t, vfs.Default, log, at)
	named := rescued(t, dir).DamagedLogs()

	cfg := testConfig()
	cfg.Dir = dir
	_, err := Open(cfg, testEnv(vfs.Default))
	if refusal, ok := errors.AsType[*DamagedLogsError](err); !ok || !slices.Equal(refusal.Logs, named) {
		t.Errorf("the rescue names %v, but the start says %v", named, err)
	}
}

func TestDamagedListOfCommitsHasItsBufferEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		running := crashfs.New()
		e := fillLogged(t, testConfig(), running)
		defer e.Close()
		flipBit(t, running, "data/"+flushCommits(t, e), 5)
		if _, err := openAccepting(killed(running)); !errors.As(err, new(*DamagedLogsError)) {
			t.Fatalf("before the node has found the damage, a start says %v", err)
		}

		if err := e.runs.Read(runs.PhysicalSpan{Lower: []byte("\xff\x03")}); !pebble.IsCorruptionError(err) {
			t.Fatalf("a read of the damaged file says %v", err)
		}
		synctest.Wait() // no time passes
		writeSealed(t, e, loggedRows, loggedRows+5)
		gone := func(n int) bool { return n >= loggedRows+5 }
		expectSealed(t, RowReader{e}, gone)

		restarted := mustOpen(t, testConfig(), killed(running))
		defer restarted.Close()
		expectSealed(t, RowReader{restarted}, gone)
	})
}
