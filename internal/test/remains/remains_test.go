package remains

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// marker repeats itself, so that no compressor leaves it readable. Packs are shown by the tests of
// erasure, in the simulator for S2 and with real processes for zstd.
var marker = strings.Repeat("ada@example.com ", 4)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, profile *sstable.CompressionProfile) (db *pebble.DB, dir string) {
	dir = t.TempDir()
	options := &pebble.Options{FormatMajorVersion: pebble.FormatValueSeparation}
	options.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.UniformDBCompressionSettings(profile) })
	db, err := pebble.Open(dir, options)
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	return db, dir
}

// TestFindsARecordAcrossBlocksOfALog tries two logs, since a store's first log has shorter headers.
func TestFindsARecordAcrossBlocksOfALog(t *testing.T) {
	for _, first := range []bool{true, false} {
		db, dir := open(t, sstable.NoCompression)
		if !first {
			must(t, db.Flush())
		}
		value := slices.Concat(bytes.Repeat([]byte{'.'}, logBlockSize-len(marker)-16), []byte(marker))
		must(t, db.Set([]byte("k"), value, pebble.Sync))
		finds, err := SearchDir(dir, marker, "a text that no file has")
		if err != nil || len(finds) != 1 || finds[0].Form != LogRecord || finds[0].Marker != marker {
			t.Errorf("first log %t: found %v: %v", first, finds, err)
		}
	}
}

// writeTable returns a table file whose last data block has the marker.
func writeTable(t *testing.T, profile *sstable.CompressionProfile) []byte {
	db, dir := open(t, profile)
	for key := range byte(20) {
		must(t, db.Set([]byte{key}, bytes.Repeat([]byte{key}, 3000), pebble.NoSync))
	}
	must(t, db.Set([]byte("last"), []byte(strings.Repeat(marker, 20)), pebble.NoSync))
	must(t, db.Flush())
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err != nil || len(tables) != 1 {
		t.Fatal(tables, err)
	}
	content, err := os.ReadFile(tables[0])
	must(t, err)
	return content
}

func TestFindsAValueInATable(t *testing.T) {
	for profile, want := range map[*sstable.CompressionProfile]Form{
		sstable.NoCompression: Plain, sstable.SnappyCompression: TableBlock, sstable.MinLZCompression: TableBlock,
	} {
		table := writeTable(t, profile)
		for _, content := range [][]byte{table, table[:len(table)-100]} { // the second has no footer
			if finds, err := Search("seal-1.piece", content, marker); err != nil || len(finds) != 1 || finds[0].Form != want {
				t.Errorf("%s: found %v: %v", profile.Name, finds, err)
			}
		}
	}
}

func TestUnknownCodecIsAnError(t *testing.T) {
	if finds, err := Search("1.sst", writeTable(t, sstable.ZstdCompression), marker); err == nil {
		t.Errorf("found %v, and no error", finds)
	}
}
