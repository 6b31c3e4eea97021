package storage

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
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
