package storage

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The logs are Pebble's own: a new store's first one, and that of a later start, which has synced offsets.
func TestHolesInLogs(t *testing.T) {
	dir := t.TempDir()
	rng := rand.New(rand.NewPCG(1, 2))
	for start := range 2 {
		db, err := pebble.Open(dir, &pebble.Options{FormatMajorVersion: formatMajorVersion, Logger: workspaceLogger{}})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 60 {
			if err := db.Set([]byte{byte(i)}, []byte(strings.Repeat("v", rng.IntN(3000))), pebble.Sync); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		names, _ := filepath.Glob(filepath.Join(dir, "*.log"))
		name := slices.Max(names)
		number, _ := strconv.Atoi(strings.TrimSuffix(filepath.Base(name), ".log"))
		closed, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		hasHole := func(data []byte) bool { return logFile{data, uint32(number)}.hasHole() }
		if hasHole(closed) {
			t.Fatalf("start %d: an intact log has a hole", start)
		}
		for range 200 {
			at := rng.IntN(len(closed) - logHeaderSize)
			if hasHole(closed[:at]) || hasHole(append(slices.Clone(closed[:at]), make([]byte, 5000)...)) {
				t.Errorf("start %d: a log that is torn at %d has a hole", start, at)
			}
			if logBlockSize-at%logBlockSize < logSyncedHeaderSize {
				continue // it may be padding
			}
			flipped := slices.Clone(closed)
			flipped[at] ^= 0xff
			crashed := flipped[:len(flipped)-logHeaderSize]
			const lastWrites = 10_000 // after a crash, nothing proves that these were synced
			if !hasHole(flipped) || at < len(crashed)-lastWrites && !hasHole(crashed) {
				t.Errorf("start %d: the flipped byte %d of %d is not found", start, at, len(closed))
			}
		}
	}
}

// crashedLog returns the log of a store's second start, without the mark of a clean stop.
func crashedLog(t *testing.T, write func(db *pebble.DB)) logFile {
	fs := vfs.NewMem()
	for start := range 2 {
		db, err := pebble.Open("", &pebble.Options{FS: fs, FormatMajorVersion: formatMajorVersion, Logger: workspaceLogger{}})
		succeed(t, err)
		if start == 1 {
			write(db)
		}
		succeed(t, db.Close())
	}
	names, err := fs.List("")
	succeed(t, err)
	name := slices.Max(slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") }))
	number, err := strconv.Atoi(strings.TrimSuffix(name, ".log"))
	succeed(t, err)
	file, err := fs.Open(name)
	succeed(t, err)
	defer file.Close()
	data, err := io.ReadAll(file)
	succeed(t, err)
	return logFile{data[:len(data)-logHeaderSize], uint32(number)}
}

// After large writes, no synced offset in a log reaches its last blocks.
func TestHolesAfterLargeWrites(t *testing.T) {
	const writes = 20
	key := func(i int) []byte { return []byte("key " + strconv.Itoa(100+i)) }
	for unsynced := range 2 {
		log := crashedLog(t, func(db *pebble.DB) {
			for i := range writes {
				synced := unsynced == 0 || i < writes/2
				succeed(t, db.LogData(append(key(i), make([]byte, 40<<10)...), &pebble.WriteOptions{Sync: synced}))
			}
		})
		for i := range writes {
			at := bytes.Index(log.data, key(i))
			log.data[at] ^= 1
			switch found := log.hasHole(); {
			case unsynced == 0 && i < writes-4 && !found:
				t.Errorf("damage to synced write %d of %d is not found", i, writes)
			case unsynced == 1 && i >= writes/2 && found:
				t.Errorf("write %d, which a power loss may tear, counts as a hole", i)
			}
			log.data[at] ^= 1
		}
	}
}
