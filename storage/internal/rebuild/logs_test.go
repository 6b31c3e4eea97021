package rebuild

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

func numbered(t *testing.T, dir, extension string) []uint64 {
	names, err := filepath.Glob(filepath.Join(dir, "*"+extension))
	must(t, err)
	numbers := make([]uint64, len(names))
	for i, name := range names {
		_, err := fmt.Sscanf(filepath.Base(name), "%d", &numbers[i])
		must(t, err)
	}
	return numbers
}

// expectRescued rebuilds a store from its tables and logs, without a manifest.
func expectRescued(t *testing.T, dir string, ingests bool, want map[string]string) {
	t.Helper()
	files := Files{Dir: dir, Tables: numbered(t, dir, ".sst"), Logs: numbered(t, dir, ".log"), Ingests: ingests}
	to := t.TempDir()
	must(t, ReadManifest(nil).Store(dir, to, files.Tables, testOptions()))
	db, err := pebble.Open(to, testOptions())
	must(t, err)
	defer db.Close()
	logs, err := files.LogsToReplay(testOptions())
	must(t, err)
	for _, number := range logs {
		_, err := Replay(db, dir, number)
		must(t, err)
	}
	if got := contents(t, db); !maps.Equal(got, want) {
		t.Errorf("with the logs %v of %v, the store has %d keys of %d, and the catalog %q in place of %q",
			logs, files.Logs, len(got), len(want), got["catalog"], want["catalog"])
	}
}

// TestGapInTheLogs: Pebble makes the gap itself. Its memtables begin small after a start, and the
// first flush frees more logs than it keeps for reuse.
func TestGapInTheLogs(t *testing.T) {
	for name, c := range map[string]struct{ ingests, compacted, logged, jumped bool }{
		"a later log":          {logged: true},
		"an empty later log":   {},
		"zeroed numbers":       {compacted: true, logged: true},
		"zeroed and empty":     {compacted: true},
		"a store that ingests": {ingests: true, compacted: true, logged: true},
		"a crash in a start":   {ingests: true, logged: true, jumped: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, options := t.TempDir(), testOptions()
			options.MemTableSize = 64 << 20
			db, err := pebble.Open(dir, options)
			must(t, err)
			for len(numbered(t, dir, ".log")) < 5 {
				must(t, db.Set([]byte("catalog"), []byte("old"), pebble.NoSync))
				must(t, db.DeleteRange(keyOf(0), keyOf(999), pebble.NoSync))
				must(t, db.Set([]byte("filler"), make([]byte, 32<<10), pebble.NoSync))
			}
			for n := range 200 {
				must(t, db.Set(keyOf(n), []byte("row"), pebble.NoSync))
			}
			must(t, db.Set([]byte("catalog"), []byte("new"), pebble.NoSync))
			deleted := slices.Max(numbered(t, dir, ".log"))
			must(t, db.Flush())
			if c.compacted {
				must(t, db.Set(keyOf(0), []byte("overlaps"), pebble.NoSync)) // else the file is only moved
				must(t, db.Compact(context.Background(), keyOf(0), []byte("z"), false))
			}
			if c.logged {
				must(t, db.Set([]byte("logged"), []byte("last"), pebble.NoSync))
			}
			want := contents(t, db)
			must(t, db.Close())
			if logs := numbered(t, dir, ".log"); logs[0] > deleted || slices.Contains(logs, deleted) {
				t.Fatalf("the logs %v have no gap at %d", logs, deleted)
			}
			ends, err := sequenceEnds(dir, numbered(t, dir, ".sst"), options)
			must(t, err)
			if zeroed := slices.Max(ends) == 1; zeroed != c.compacted {
				t.Fatalf("the numbers in the tables end before %v", ends)
			}
			if c.jumped { // the start has written a table file, and has not deleted the old logs yet
				last := slices.Max(numbered(t, dir, ".sst"))
				must(t, os.Rename(tablePath(dir, last), tablePath(dir, last+1<<31)))
			}
			expectRescued(t, dir, c.ingests, want)
		})
	}
}

// TestCrashInAFlush: the tables have only the newest write of a log, so that log is still needed.
func TestCrashInAFlush(t *testing.T) {
	for name, c := range map[string]struct{ ingests, logged bool }{
		"a later log":                   {logged: true},
		"an empty later log":            {},
		"an ingestion between the logs": {ingests: true, logged: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, options := t.TempDir(), testOptions()
			options.TargetFileSizes[0] = 1 // a file for each key
			db, err := pebble.Open(dir, options)
			must(t, err)
			must(t, db.Set(keyOf(2), []byte("only in the log"), pebble.NoSync))
			must(t, db.Set(keyOf(1), []byte("flushed"), pebble.NoSync))
			if c.ingests {
				ingest(t, db, dir, keyOf(3), []byte("ingested"))
			}
			before := len(numbered(t, dir, ".sst"))
			must(t, db.Flush())
			if c.logged {
				must(t, db.Set(keyOf(4), []byte("last"), pebble.NoSync))
			}
			want := contents(t, db)
			must(t, db.Close())
			flushed := numbered(t, dir, ".sst")[before:]
			if len(flushed) != 2 {
				t.Fatalf("the flush has written the files %v", flushed)
			}
			must(t, os.Remove(tablePath(dir, flushed[1])))
			expectRescued(t, dir, c.ingests, want)
		})
	}
}

// TestDamagedLogIsNoGap: a log whose first record is damaged seems empty, but Pebble has not deleted it.
func TestDamagedLogIsNoGap(t *testing.T) {
	dir, options := t.TempDir(), testOptions()
	options.MemTableSize = 64 << 20
	db, err := pebble.Open(dir, options)
	must(t, err)
	for len(numbered(t, dir, ".log")) < 3 {
		must(t, db.Set([]byte("filler"), make([]byte, 32<<10), pebble.NoSync))
	}
	ingest(t, db, dir, keyOf(1), nil) // a table file that is newer than all logs
	must(t, db.Close())
	files := Files{Dir: dir, Tables: numbered(t, dir, ".sst"), Logs: numbered(t, dir, ".log")}
	middle := filepath.Join(dir, logfile.Name(files.Logs[1]))
	data, err := os.ReadFile(middle)
	must(t, err)
	data[100] ^= 1
	must(t, os.WriteFile(middle, data, 0o600))
	if logs, err := files.LogsToReplay(options); err != nil || !slices.Equal(logs, files.Logs) {
		t.Errorf("the logs to replay are %v of %v (%v)", logs, files.Logs, err)
	}
}
