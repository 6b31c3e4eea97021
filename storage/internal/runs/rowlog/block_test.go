package rowlog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// openLogs opens a database that writes its logs through a Keeper.
func openLogs(t *testing.T, fs vfs.FS) (*pebble.DB, *logfile.Keeper) {
	k := logfile.NewKeeper(fs, fs, "rows")
	db, err := pebble.Open("rows", &pebble.Options{FS: k, FormatMajorVersion: pebble.FormatValueSeparation, Logger: quiet{}})
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	must(t, db.Flush()) // a store's first log has another format
	k.ReleaseFrom(0)
	return db, k
}

type quiet struct{ pebble.Logger }

func (quiet) Infof(string, ...any) {}

// Pebble's own writer frames the commits, so rows lie across the blocks of its logs in every way.
func TestPointersLeadToTheirRows(t *testing.T) {
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 2))
		db, k := openLogs(t, vfs.NewMem())
		b, err := NewBuffer(7, 64<<20, free)
		must(t, err)
		first, want := k.HoldNew(), map[string][]byte{}
		for now := range 150 {
			var c Commit
			for i := range 1 + random.IntN(12) {
				row := Row{Key: keyOf(random.IntN(2), random.IntN(10), 100*now+i), Value: fragment(1, random.IntN(1+random.IntN(3)*random.IntN(40_000)))}
				want[string(row.Key)] = row.Value
				c.Add(row)
			}
			b.Reserve(&c)
			batch := db.NewBatch()
			must(t, errors.Join(batch.Set([]byte("key"), make([]byte, random.IntN(50)), nil), batch.LogData(b.Encode(&c), nil), batch.Commit(pebble.NoSync)))
			b.Publish(&c)
			if now%50 == 49 {
				must(t, db.Flush())
			}
		}
		places := (&Locator{Keeper: k}).Locate(b, first, nil)
		keys := slices.Sorted(maps.Keys(want))
		_, _, err = Evict(b.View(), &places, func(key, encoded []byte) error {
			var block Block
			must(t, block.Load(key, encoded, places.Logs()))
			for row := range block.Len() {
				key, value, err := block.Row(row)
				if err != nil || string(key) != keys[0] || !bytes.Equal(value, want[keys[0]]) || block.Location(row).Log == 0 {
					t.Fatalf("seed %d: row %x at %+v (%v), want %x from a log", seed, key, block.Location(row), err, keys[0])
				}
				if found, err := block.Search([]byte(keys[0]), nil); found != row || err != nil {
					t.Fatalf("seed %d: row %d is found at %d (%v)", seed, row, found, err)
				}
				keys = keys[1:]
			}
			return nil
		})
		if err != nil || len(keys) > 0 {
			t.Errorf("seed %d: %d rows have no pointer (%v)", seed, len(keys), err)
		}
		b.Free()
	}
}

// The bytes are those of docs/reference/storage-layouts.md, and directories have them.
func TestStoredFormsStay(t *testing.T) {
	key := keyOf(0, 3, 5)
	c := Commit{offset: 0x0102}
	c.Add(Row{Key: key, Value: []byte("v")})
	var w blockWriter
	w.add(pointer{token: 0xaabb, slice: 3, offset: 0x01020304, length: 0x050607, checksum: 0x08090a0b}, 77)
	w.addInline(pointer{token: 0xccdd, slice: 4}, record.AppendEntry(nil, []byte("k"), []byte("v")))
	for got, want := range map[string]string{
		hex.EncodeToString(c.append(nil, 9)): "01" + "00000009" + "00000102" + "18" + hex.EncodeToString(key) + "0176",
		hex.EncodeToString(w.finish(nil)): "010201" + "000000000000004d" + "aabb03000102030405060708090a0b" +
			"ccdd04ff0000000000000000000000" + "016b0176",
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func FuzzBlock(f *testing.F) {
	var w blockWriter
	w.add(pointer{length: 9}, 77)
	w.addInline(pointer{}, record.AppendEntry(nil, keyOf(0, 0, 0), []byte("v")))
	f.Add(w.finish(nil))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		var block Block
		if err := block.Load(keyOf(0, 0, 0), encoded, nil); err != nil {
			return
		}
		_, _ = block.Search(keyOf(0, 0, 0), nil) // which must not panic
		key, again, err := block.Rewrite(func(int) bool { return true })
		if rows := block.Len(); err != nil || block.Load(key, again, nil) != nil || block.Len() != rows {
			t.Errorf("a block of %d rows is rewritten with %d (%v)", rows, block.Len(), err)
		}
	})
}
