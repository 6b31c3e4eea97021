package storage

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/imitate"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// withoutRenumbering is a disk as release 0.5 uses it: the numbers of its files only count up.
type withoutRenumbering struct{ vfs.FS }

// List hides temporary files, so that Pebble does not see the number of logfile.Renumber.
func (w withoutRenumbering) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".dbtmp") }), err
}

// The node is killed when its recycled log ends exactly where an earlier value has an imitation.
func TestImitationAtTheEndOfARecycledLog(t *testing.T) {
	const guesses = 40
	for name, c := range map[string]struct {
		imitation func(number uint64) []byte
		needsLuck bool // a log with a guessable number replays it
	}{
		"a batch without a number":  {imitation: func(uint64) []byte { return imitate.Plain(imitate.Batch()) }},
		"a record without a number": {imitation: func(uint64) []byte { return imitate.Plain([]byte("no batch")) }},
		"an empty record":           {imitation: func(n uint64) []byte { return imitate.Synced(n, 1000, nil) }},
		"half a batch":              {imitation: func(n uint64) []byte { return imitate.Synced(n, 1000, imitate.Batch()[:12]) }},
		"an impossible offset":      {imitation: func(n uint64) []byte { return imitate.Synced(n, 1<<40, imitate.Batch()) }},
		"damage before three syncs": {imitation: func(n uint64) []byte { return imitate.Damage(n, 1000) }},
		"a batch with a number":     {imitation: func(n uint64) []byte { return imitate.Synced(n, 1000, imitate.Batch()) }, needsLuck: true},
	} {
		value := make([]byte, 2000)
		for number := range uint64(guesses) {
			value = append(value, c.imitation(number)...)
		}
		for _, guessable := range []bool{false, true} {
			if guessable && c.needsLuck {
				continue
			}
			disk := crashfs.New()
			var fs FS = disk
			if guessable {
				fs = withoutRenumbering{disk}
			}
			e := mustOpen(t, testConfig(), fs)
			for _, s := range e.stores() {
				succeed(t, s.db.LogData(value, pebble.Sync))
				succeed(t, s.db.Flush())
				succeed(t, s.db.Flush())
			}
			writeToEachStore(t, e, 1)
			for _, s := range e.stores() {
				path := newestLogOf(t, disk, s.name)
				number := logfile.Number(disk.PathBase(path))
				if (number < guesses) != guessable {
					t.Fatalf("the log is %s", path)
				}
				endLogAt(t, disk, path, s.db, c.imitation(number%guesses))
			}
			expectWhole(t, fmt.Sprintf("%s, guessable %t", name, guessable), killed(disk), 1)
			succeed(t, e.Close())
		}
	}
}

// endLogAt writes a record that ends where a recycled log has some bytes.
func endLogAt(t *testing.T, fs FS, path string, db *pebble.DB, stale []byte) {
	t.Helper()
	log, err := logfile.Read(fs, path)
	succeed(t, err)
	want := bytes.Index(log.Data, stale)
	if want < 0 {
		t.Fatalf("%s is not recycled", path)
	}
	const overhead = 19 + 12 + 1 + 2 // the headers of the chunk and the batch, the kind and the length
	succeed(t, db.LogData(make([]byte, want-log.End().Offset()-overhead), pebble.Sync))
	log, err = logfile.Read(fs, path)
	succeed(t, err)
	if end := log.End().Offset(); end != want || !slices.Equal(log.Data[end:end+len(stale)], stale) {
		t.Fatalf("%s ends at byte %d, want %d", path, end, want)
	}
}
