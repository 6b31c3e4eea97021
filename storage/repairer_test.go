package storage

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// layered is a store with a small file of sparse keys above a large one.
type layered struct {
	fs    *vfs.MemFS
	small string // the path of that file
	size  int64
	rows  map[string][]byte // as they are read before any damage
	top   map[string]bool   // keys that the small file has written or removed
}

const layeredRows = 600

// newLayered writes ordinary keys, or with sealing those of one generation.
func newLayered(t *testing.T, sealing bool) *layered {
	l := &layered{fs: vfs.NewMem(), rows: map[string][]byte{}, top: map[string]bool{}}
	e := l.open(t)
	if sealing {
		setFormat(t, e, formatExtended)
	}
	stage(t, e, func(b *Batch) {
		for n := range layeredRows {
			b.Merge(sealedKey(n), sealedValue(n))
		}
	})
	succeed(t, e.rows.Flush())
	// These removals are in an intact file, and must stay in force.
	succeed(t, e.Rewrite(t.Context(), 0, func(b *Batch) error {
		b.Delete(sealedKey(1))
		b.DeleteRange(sealedKey(42), sealedKey(142))
		b.Merge(sealedKey(3), liveRow(1<<50))
		return nil
	}))
	succeed(t, e.rows.Flush())
	stage(t, e, func(b *Batch) {
		for n := layeredRows; n < sealedRows; n += 7 {
			b.Merge(sealedKey(n), sealedValue(n))
			l.top[string(sealedKey(n))] = true
		}
	})
	succeed(t, e.rows.Flush())
	l.rows = contents(t, e)
	succeed(t, e.Close())
	for _, name := range filesWith(t, l.fs, "data", sealedText(layeredRows)[50:70]) {
		if filepath.Ext(name) == ".sst" {
			l.small = filepath.Join("data", name)
		}
	}
	info, err := l.fs.Stat(l.small)
	succeed(t, err)
	l.size = info.Size()
	return l
}

// open uses the sizes of a real node, at which so few files are not compacted.
func (l *layered) open(t *testing.T) *Engine {
	env := testEnv(l.fs)
	env.Simulated = false
	e, err := Open(testConfig(), env)
	succeed(t, err)
	e.NoteWindow(sealedKey(0)) // as a replica does from its leaves
	e.NoteWindow(sealedKey(sealedRows - 1))
	return e
}

func (l *layered) flip(t *testing.T, at int64) {
	f, err := l.fs.OpenReadWrite(l.small, vfs.WriteCategoryUnspecified)
	succeed(t, err)
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	succeed(t, err)
	_, err = f.WriteAt([]byte{b[0] ^ 4}, at)
	succeed(t, errors.Join(err, f.Close()))
}

func contents(t *testing.T, e *Engine) map[string][]byte {
	t.Helper()
	all, span := map[string][]byte{}, tableSpan(9)
	c, err := e.Cursor(span.Lower, span.Upper)
	succeed(t, err)
	for ok := c.Seek(span.Lower); ok; ok = c.Next() {
		value, err := c.Value()
		succeed(t, err)
		all[string(c.Key())] = bytes.Clone(value)
	}
	succeed(t, errors.Join(c.Err(), c.Close()))
	return all
}

// dropAllDamage reads every row in both ways, drops the damage that it meets, and returns the doubt.
func dropAllDamage(t *testing.T, e *Engine) (doubted []Span) {
	t.Helper()
	for range 3 {
		err := readSpan(e, tableSpan(9))
		for n := 0; n < sealedRows && err == nil; n++ {
			_, err = e.Get(sealedKey(n))
		}
		corrupt, ok := errors.AsType[*CorruptError](err)
		if !ok {
			succeed(t, err)
			return doubted
		}
		found, err := e.Repairer.FindDamage(t.Context(), corrupt.At)
		succeed(t, err)
		for _, d := range found {
			doubted = append(doubted, d.Doubted...)
			succeed(t, e.Quiesce(t.Context(), func() error { return e.Repairer.DropDamage(t.Context(), d, func([]byte) bool { return true }) }))
		}
	}
	t.Fatal("the damage stays")
	return nil
}

// TestDropDamageKeepsOtherFiles: wherever a bit flips in a small file, from its first block to its
// footer, only rows of that file go, and all of them were in doubt. A block costs no other block's rows.
func TestDropDamageKeepsOtherFiles(t *testing.T) {
	for _, sealing := range []bool{false, true} {
		size := newLayered(t, sealing).size
		places := []int64{size * 9 / 10, size - 20}
		if !testing.Short() {
			places = append(places, 100, size/2)
		}
		for back := int64(100); back < 1700 && !testing.Short(); back += 100 { // filter, index and properties
			places = append(places, size-back)
		}
		for _, at := range places {
			t.Run(fmt.Sprintf("sealing %v, byte %d of %d", sealing, at, size), func(t *testing.T) {
				l := newLayered(t, sealing)
				l.flip(t, at)
				e := l.open(t)
				defer e.Close()
				doubted := dropAllDamage(t, e)
				left, lost := contents(t, e), 0
				for key, value := range l.rows {
					switch {
					case bytes.Equal(left[key], value):
					case l.top[key] && left[key] == nil && slices.ContainsFunc(doubted, func(s Span) bool { return Gaps{s}.Has([]byte(key)) }):
						lost++
					default:
						t.Fatalf("row %x has changed; in the damaged file: %v", key, l.top[key])
					}
				}
				if len(left) != len(l.rows)-lost {
					t.Errorf("%d removed rows are back", len(left)+lost-len(l.rows))
				}
				if inBlock := at <= size*9/10; inBlock && (lost == 0 || lost > len(l.top)/2) {
					t.Errorf("one block has cost %d of the file's %d rows", lost, len(l.top))
				}
				succeed(t, e.rows.Compact(t.Context(), []byte{0}, []byte{0xff, 0xff}, false))
			})
		}
	}
}

// TestDamagedBloomFilterCostsNoRow, and lookups work again.
func TestDamagedBloomFilterCostsNoRow(t *testing.T) {
	l := newLayered(t, false)
	l.flip(t, filterOffset(t, l))
	e := l.open(t)
	defer e.Close()
	if _, err := e.Get(sealedKey(layeredRows)); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("the lookup does not meet the damage: %v", err)
	}
	if doubted := dropAllDamage(t, e); len(doubted) > 0 || len(contents(t, e)) != len(l.rows) {
		t.Errorf("%d of %d rows are left, and %x in doubt", len(contents(t, e)), len(l.rows), doubted)
	}
}

// filterOffset returns a byte of the small file's filter, which follows its data blocks.
func filterOffset(t *testing.T, l *layered) int64 {
	e := l.open(t)
	defer e.Close()
	levels, err := e.rows.SSTables(pebble.WithProperties())
	succeed(t, err)
	for _, file := range slices.Concat(levels...) {
		if filepath.Base(l.small) == fmt.Sprintf("%s.sst", file.BackingSSTNum) {
			return int64(file.Properties.DataSize + file.Properties.IndexSize + file.Properties.FilterSize/2)
		}
	}
	t.Fatal("the small file has gone")
	return 0
}

// TestStatisticsPauseAtDamage: Pebble alone reads a damaged footer again and again, and so would never
// let the virtual time pass.
func TestStatisticsPauseAtDamage(t *testing.T) {
	l := newLayered(t, false)
	l.flip(t, l.size-20)
	synctest.Test(t, func(t *testing.T) {
		e := l.open(t)
		defer e.Close()
		time.Sleep(15 * time.Second)
		if n := testutil.ToFloat64(e.metrics.background); n == 0 || n > 30 {
			t.Errorf("%v background errors in 15 s", n)
		}
	})
}
