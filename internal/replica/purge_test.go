package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func rangeOf(partition string) token.RangeID { return token.Of([]byte(partition)).Range() }

// write applies a fragment of a key.
func (f *fixture) write(tb testing.TB, key, fragment []byte) {
	tb.Helper()
	f.mustApply(tb, group(record.AppendEntry(nil, key, fragment)))
}

// stored is what the store has of a key; nil if nothing.
func (f *fixture) stored(tb testing.TB, key []byte) []byte {
	tb.Helper()
	cursor, err := f.engine.Cursor(key, append(bytes.Clone(key), 0))
	if err != nil {
		tb.Fatal(err)
	}
	var value []byte
	if cursor.Seek(key) {
		value, err = cursor.Value()
		value = bytes.Clone(value)
	}
	if err := errors.Join(err, cursor.Err(), cursor.Close()); err != nil {
		tb.Fatal(err)
	}
	return value
}

// purge drops what may go of rows of a partition.
func (f *fixture) purge(tb testing.TB, partition string, form record.PurgeForm, keys ...[]byte) record.Purged {
	tb.Helper()
	done, err := f.Purger.PurgeRows(tb.Context(), rangeOf(partition), keys, form)
	if err != nil {
		tb.Fatal(err)
	}
	return done
}

// purgeHead drops what may go of a partition's head, as it is.
func (f *fixture) purgeHead(tb testing.TB, partition string, form record.PurgeForm) record.Purged {
	tb.Helper()
	key := kit.Rows.HeadKey(partition)
	done, err := f.Purger.PurgeHead(tb.Context(), rangeOf(partition), key, f.stored(tb, key), form)
	if err != nil {
		tb.Fatal(err)
	}
	return done
}

func cell(column uint16, timestamp int64, value string) record.Cell {
	return record.Cell{Column: column, Timestamp: timestamp, Value: []byte(value)}
}

func cells(all ...record.Cell) []byte {
	r := record.Row{Cells: all}
	return r.Append(nil)
}

// TestPurgeDropsWhatHeadsHide, at no horizon too, of as many rows as there are;
// the deletions stay, and so does what they do not hide.
func TestPurgeDropsWhatHeadsHide(t *testing.T) {
	deletion := record.Deletion{Timestamp: 20, Seconds: 100}
	spanned := record.RangeTombstone{Start: kit.Rows.Suffix(30), End: kit.Rows.Suffix(180), Deletion: deletion}
	for name, c := range map[string]struct {
		head  record.Head
		hides func(n int) bool
	}{
		"a partition": {record.Head{Deletion: deletion}, func(int) bool { return true }},
		"a range":     {record.Head{Ranges: []record.RangeTombstone{spanned}}, func(n int) bool { return 30 <= n && n < 180 }},
		"nothing":     {record.Head{Static: record.Row{Cells: []record.Cell{cell(9, 1, "static")}}}, func(int) bool { return false }},
	} {
		f := start(t, 3, nil)
		head := c.head.Append(nil)
		f.write(t, kit.Rows.HeadKey("p"), head)
		var entries, keys, left [][]byte
		var want record.Purged
		for n := range 200 {
			key, whole, newer := kit.Rows.Key("p", n), cells(cell(3, 10, "old")), []byte(nil)
			if n%3 == 0 { // part of it is newer
				whole, newer = cells(cell(3, 10, "old"), cell(4, 30, "new")), cells(cell(4, 30, "new"))
			}
			switch {
			case !c.hides(n):
				newer = whole
			case newer == nil:
				want.Bytes += len(key)
				fallthrough
			default:
				want.Keys++
				want.Bytes += len(whole) - len(newer)
			}
			entries, keys, left = append(entries, record.AppendEntry(nil, key, whole)), append(keys, key), append(left, newer)
		}
		f.mustApply(t, group(entries...))
		if got := f.purge(t, "p", record.PurgeForm{}, append(keys, kit.Rows.Key("p", 1000))...); got != want {
			t.Errorf("%s: purged %+v, want %+v", name, got, want)
		}
		for n := range keys {
			if got := f.stored(t, keys[n]); !bytes.Equal(got, left[n]) {
				t.Errorf("%s: %x is left of row %d, want %x", name, got, n, left[n])
			}
		}
		if got := f.purgeHead(t, "p", record.PurgeForm{}); got != (record.Purged{}) || !bytes.Equal(f.stored(t, kit.Rows.HeadKey("p")), head) {
			t.Errorf("%s: %+v of the head has gone", name, got)
		}
		if again := f.purge(t, "p", record.PurgeForm{}, keys...); again != (record.Purged{}) {
			t.Errorf("%s: a second time %+v", name, again)
		}
		m := f.metrics
		if k, b := testutil.ToFloat64(m.purgedKeys), testutil.ToFloat64(m.purgedBytes); k != float64(want.Keys) || b != float64(want.Bytes) {
			t.Errorf("%s: %v keys and %v bytes counted, want %+v", name, k, b, want)
		}
	}
}

// TestHorizon: deletions and expired data go exactly from the horizon on that
// has reached them, and nothing else goes with them.
func TestHorizon(t *testing.T) {
	const at = 1000
	deletion := record.Deletion{Timestamp: 5, Seconds: at}
	rows := map[string]record.Row{
		"a row deletion":      {Deletion: deletion},
		"a tombstone":         {Cells: []record.Cell{{Column: 3, Timestamp: 5, Tombstone: true, Expiry: at}}},
		"an expired cell":     {Cells: []record.Cell{{Column: 3, Timestamp: 5, TTL: 1, Expiry: at, Value: []byte("v")}}},
		"an expired liveness": {Liveness: record.Liveness{Timestamp: 5, TTL: 1, Expiry: at}},
	}
	heads := map[string]record.Head{
		"a partition deletion": {Deletion: deletion},
		"a range deletion":     {Ranges: []record.RangeTombstone{{Start: []byte{1}, End: []byte{2}, Deletion: deletion}}},
	}
	for name, row := range rows {
		heads["static "+name] = record.Head{Static: row}
	}
	f := start(t, 1, nil)
	live := cell(7, 6, "live")
	check := func(name string, key, whole, left []byte, purge func(form record.PurgeForm) record.Purged) {
		t.Helper()
		f.write(t, key, whole)
		for _, form := range []record.PurgeForm{{}, {Horizon: 1}, {Horizon: at - 1, Expired: at - 1}} {
			if done := purge(form); done.Keys > 0 || !bytes.Equal(f.stored(t, key), whole) {
				t.Errorf("%s: at %+v %+v has gone", name, form, done)
			}
		}
		if done := purge(record.PurgeForm{Horizon: at}); done.Keys != 1 || done.Bytes <= 0 || !bytes.Equal(f.stored(t, key), left) {
			t.Errorf("%s: %+v has gone, %x is left, want %x", name, done, f.stored(t, key), left)
		}
	}
	for name, row := range rows {
		alone, key := row.Append(nil), kit.Rows.Key(name, 1)
		purge := func(form record.PurgeForm) record.Purged { return f.purge(t, name, form, key) }
		check(name, key, alone, nil, purge)
		row.Cells = append(slices.Clone(row.Cells), live)
		check(name+" and a value", key, row.Append(nil), cells(live), purge)
	}
	for name, head := range heads {
		purge := func(form record.PurgeForm) record.Purged { return f.purgeHead(t, name, form) }
		check(name, kit.Rows.HeadKey(name), head.Append(nil), nil, purge)
		head.Static.Cells = append(slices.Clone(head.Static.Cells), live)
		left := record.Head{Static: record.Row{Cells: []record.Cell{live}}}
		check(name+" and a value", kit.Rows.HeadKey(name), head.Append(nil), left.Append(nil), purge)
	}
}

// TestPurgeShrinksExpiredValues to their hashes, before the horizon has come.
func TestPurgeShrinksExpiredValues(t *testing.T) {
	f := start(t, 1, nil)
	expiring := cell(3, 5, strings.Repeat("v", 100))
	expiring.TTL, expiring.Expiry = 7, 1000
	static := record.Head{Static: record.Row{Cells: []record.Cell{expiring}}}
	f.write(t, kit.Rows.Key("p", 1), cells(expiring))
	f.write(t, kit.Rows.HeadKey("p"), static.Append(nil))
	for expired, want := range map[int64]record.Purged{999: {}, 1000: {Keys: 1, Bytes: 92}} {
		form := record.PurgeForm{Horizon: 1, Expired: expired}
		if got := f.purge(t, "p", form, kit.Rows.Key("p", 1)); got != want {
			t.Errorf("at %d %+v of a row has gone, want %+v", expired, got, want)
		}
		if got := f.purgeHead(t, "p", form); got != want {
			t.Errorf("at %d %+v of a head has gone, want %+v", expired, got, want)
		}
	}
	var r record.Row
	if err := record.DecodeRow(f.stored(t, kit.Rows.Key("p", 1)), &r); err != nil || len(r.Cells) != 1 || !r.Cells[0].Hashed || r.Cells[0].Expiry != 1000 {
		t.Errorf("%+v is left: %v", r, err)
	}
}

// TestPurgeMayLengthen a row: timestamps are written relative to a part that goes.
// Nothing is counted as dropped then.
func TestPurgeMayLengthen(t *testing.T) {
	f := start(t, 1, nil)
	const written = 1_700_000_000_000_000
	row := record.Row{Cells: []record.Cell{{Column: 3, Timestamp: written, Tombstone: true, Expiry: 1000}, cell(4, written+1e9, "later")}}
	for column := range uint16(20) {
		row.Cells = append(row.Cells, cell(5+column, written, "v"))
	}
	whole, key := row.Append(nil), kit.Rows.Key("p", 1)
	f.write(t, key, whole)
	done := f.purge(t, "p", record.PurgeForm{Horizon: 1000}, key)
	left := f.stored(t, key)
	if len(left) <= len(whole) {
		t.Fatalf("%d bytes are left of %d: this test shows nothing", len(left), len(whole))
	}
	if done != (record.Purged{Keys: 1}) || testutil.ToFloat64(f.metrics.purgedBytes) != 0 {
		t.Errorf("purged %+v, want one key", done)
	}
}

// TestPurgeOfMoreThanABatch: a row that the purge left out would be visible once its tombstone has gone.
func TestPurgeOfMoreThanABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, vfs.NewMem(), 1, nil)
		defer f.stop(t)
		var keys [][]byte
		for row := range 12 {
			keys = append(keys, kit.Rows.Key("p", row))
			f.write(t, keys[row], cells(cell(3, 10, strings.Repeat("x", purgeBytes/10))))
			synctest.Wait() // for flushes, which could refuse the next write
		}
		head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
		f.write(t, kit.Rows.HeadKey("p"), head.Append(nil))

		f.purge(t, "p", record.PurgeForm{Horizon: 100}, keys...)
		for row, key := range keys {
			if f.stored(t, key) != nil {
				t.Errorf("row %d is still stored", row)
			}
		}
	})
}

// TestPurgeKeepsNewerWrites: those that came after the caller's look, that are queued
// in front of the purge, and behind it.
func TestPurgeKeepsNewerWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, vfs.NewMem(), 1, nil)
		defer f.stop(t)
		head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
		f.write(t, kit.Rows.HeadKey("p"), head.Append(nil))
		key, revived := kit.Rows.Key("p", 1), kit.Rows.Key("p", 2)
		f.write(t, key, cells(cell(3, 10, "hidden"), cell(4, 30, "seen")))
		f.write(t, revived, cells(cell(3, 10, "hidden")))
		keys := [][]byte{key, revived} // what a look has found

		f.write(t, key, cells(cell(5, 40, "after the look")))
		release := f.block(t, 0)
		send := func(key, fragment []byte) *sink {
			s := newSink()
			f.Apply(peer, group(record.AppendEntry(nil, key, fragment)), time.Time{}, s, 0)
			return s
		}
		sinks := []*sink{send(key, cells(cell(6, 50, "in front"))), send(revived, cells(cell(6, 50, "in front")))}
		purged := make(chan error, 1)
		go func() {
			_, err := f.Purger.PurgeRows(context.Background(), rangeOf("p"), keys, record.PurgeForm{Horizon: 100})
			purged <- err
		}()
		synctest.Wait() // the purge is queued
		sinks = append(sinks, send(key, cells(cell(7, 60, "behind"))), send(key, cells(cell(4, 61, "newer"))))
		release()
		if err := <-purged; err != nil {
			t.Error(err)
		}
		for _, s := range sinks {
			if v := <-s.verdict; v.Code != wire.OK {
				t.Error(v.Err())
			}
		}
		want := cells(cell(4, 61, "newer"), cell(5, 40, "after the look"), cell(6, 50, "in front"), cell(7, 60, "behind"))
		if got := f.stored(t, key); !bytes.Equal(got, want) {
			t.Errorf("%x is left, want %x", got, want)
		}
		if got := f.stored(t, revived); !bytes.Equal(got, cells(cell(6, 50, "in front"))) {
			t.Errorf("%x is left of a row that came back", got)
		}
	})
}

// TestPurgeHeadAsItWas: a head that has changed since its rows were purged is left
// alone, and so is one that has gone.
func TestPurgeHeadAsItWas(t *testing.T) {
	f := start(t, 2, nil)
	form, key := record.PurgeForm{Horizon: 100}, kit.Rows.HeadKey("p")
	purge := func(was []byte) record.Purged {
		t.Helper()
		done, err := f.Purger.PurgeHead(t.Context(), rangeOf("p"), key, was, form)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	old := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
	was := old.Append(nil)
	if done := purge(was); done.Keys > 0 || f.stored(t, key) != nil {
		t.Errorf("%+v of no head has gone", done)
	}
	f.write(t, key, was)
	newer := record.Head{Deletion: record.Deletion{Timestamp: 21, Seconds: 99}}
	f.write(t, key, newer.Append(nil))
	for _, was := range [][]byte{was, nil} {
		if done := purge(was); done.Keys > 0 || !bytes.Equal(f.stored(t, key), newer.Append(nil)) {
			t.Errorf("%+v of a head that was another has gone", done)
		}
	}
	if done := purge(newer.Append(nil)); done != (record.Purged{Keys: 1, Bytes: len(key) + len(newer.Append(nil))}) || f.stored(t, key) != nil {
		t.Errorf("%+v of the head has gone", done)
	}
}

// TestPurgeHeadDropsWhatItHides: the part of a static row that the partition's deletion
// hides goes before it, or with it.
func TestPurgeHeadDropsWhatItHides(t *testing.T) {
	f := start(t, 1, nil)
	deletion, live := record.Deletion{Timestamp: 20, Seconds: 100}, cell(4, 30, "live")
	both := record.Row{Liveness: record.Liveness{Timestamp: 10}, Cells: []record.Cell{cell(3, 20, "hidden"), live}}
	rest := record.Row{Cells: []record.Cell{live}}
	for purge, left := range map[int64]record.Head{0: {Deletion: deletion, Static: rest}, 100: {Static: rest}} {
		name := fmt.Sprint("p", purge)
		whole := record.Head{Deletion: deletion, Static: both}
		f.write(t, kit.Rows.HeadKey(name), whole.Append(nil))
		done := f.purgeHead(t, name, record.PurgeForm{Horizon: purge})
		if got := f.stored(t, kit.Rows.HeadKey(name)); done.Keys != 1 || !bytes.Equal(got, left.Append(nil)) {
			t.Errorf("at %d %+v has gone, %x is left, want %x", purge, done, got, left.Append(nil))
		}
	}
}

// TestPurgeLeavesRetiredWindows alone: not while they are about to be removed, which
// another committer may do meanwhile, and they do not come back.
func TestPurgeLeavesRetiredWindows(t *testing.T) {
	f := start(t, 2, nil)
	head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
	f.write(t, kit.Days.HeadKey("p"), head.Append(nil))
	var keys [][]byte
	for n := range 2 {
		e := dayEntry("p", n+1)
		f.mustApply(t, group(e))
		key, _, _, _ := record.NextEntry(e)
		keys = append(keys, key)
	}
	v := f.first.Raise(kit.Days.ID, daysLeaf("p", 2).Window).View()
	c := f.engine.CommitterOf(rangeOf("p"))
	err := f.engine.Between(t.Context(), c, func() error {
		f.views.committers[c].view, f.views.committers[c].hasCutoffs = v, true // as Adopt does first
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if done := f.purge(t, "p", record.PurgeForm{}, keys[0]); done.Keys > 0 || f.stored(t, keys[0]) == nil {
		t.Errorf("%+v of a window that is about to go", done)
	}
	if err := f.Adopt(t.Context(), v); err != nil {
		t.Fatal(err)
	}
	// The second key, in a window that stays, is purged by the same call.
	if done := f.purge(t, "p", record.PurgeForm{}, keys...); done.Keys != 1 || f.stored(t, keys[0]) != nil || f.stored(t, keys[1]) != nil {
		t.Errorf("%+v has gone; left: %x, %x", done, f.stored(t, keys[0]), f.stored(t, keys[1]))
	}
	if windows := f.engine.Windows(kit.Days.ID); len(windows) != 1 {
		t.Errorf("windows %d", windows)
	}
}

// TestPurgeLeavesMarksAlone: what a purge drops does not count, so leaves stay clean
// and settled, and a hash that was under way is kept.
func TestPurgeLeavesMarksAlone(t *testing.T) {
	f := start(t, 2, nil)
	head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
	f.write(t, kit.Rows.HeadKey("p"), head.Append(nil))
	f.mustApply(t, group(entry("p", 1), entry("p", 2)))
	rows := rowsLeaf("p")
	heads, form := leafOf(kit.Rows.HeadKey("p")), record.PurgeForm{Horizon: 100}
	purge := func(n int) {
		if done := f.purge(t, "p", form, kit.Rows.Key("p", n)); done.Keys != 1 {
			t.Errorf("purged %+v", done)
		}
	}
	if !f.clean(t, rows, func() { purge(1) }) || !f.clean(t, heads, nil) {
		t.Error("a hash was not kept")
	}
	for range 2 {
		if err := f.Leaves.Rotate(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	changes, _ := f.Leaves.Activity(rows.Range)
	purge(2)
	if done := f.purgeHead(t, "p", form); done.Keys != 1 {
		t.Errorf("purged %+v of the head", done)
	}
	if now, dirty := f.Leaves.Activity(rows.Range); now != changes || dirty != 0 {
		t.Errorf("%d changes of leaves, %d are dirty", now-changes, dirty)
	}
	for leaf, s := range f.leafStates(t, rows.Range) {
		if !s.Clean || s.Recent || s.LeafContent != sample {
			t.Errorf("leaf %+v: %+v", leaf, s)
		}
	}
}

// TestPurgeOfCorruptData ends with ErrCorrupt, and drops nothing of what it read with
// it, before or after.
func TestPurgeOfCorruptData(t *testing.T) {
	deleted := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
	junk, form := []byte{200, 1, 2}, record.PurgeForm{Horizon: 100, Expired: 100}
	f := start(t, 1, nil)
	for name, c := range map[string]struct{ row, head []byte }{
		"an unknown encoding": {junk, deleted.Append(nil)},
		"no row":              {[]byte{1}, deleted.Append(nil)},
		"a head":              {cells(cell(3, 10, "v")), junk},
	} {
		f.write(t, kit.Rows.HeadKey(name), c.head)
		var keys [][]byte
		for n, fragment := range [][]byte{cells(cell(3, 10, "before")), c.row, cells(cell(3, 10, "after"))} {
			keys = append(keys, kit.Rows.Key(name, n))
			f.write(t, keys[n], fragment)
		}
		done, err := f.Purger.PurgeRows(t.Context(), rangeOf(name), keys, form)
		if !errors.Is(err, storage.ErrCorrupt) || done != (record.Purged{}) {
			t.Errorf("%s: purged %+v: %v", name, done, err)
		}
		if f.stored(t, keys[0]) == nil || !bytes.Equal(f.stored(t, keys[1]), c.row) || f.stored(t, keys[2]) == nil {
			t.Errorf("%s: rows are gone", name)
		}
	}
	f.write(t, kit.Rows.HeadKey("p"), junk)
	f.write(t, kit.Rows.HeadKey("p"), deleted.Append(nil)) // merged, it is poison
	poison := f.stored(t, kit.Rows.HeadKey("p"))
	done, err := f.Purger.PurgeHead(t.Context(), rangeOf("p"), kit.Rows.HeadKey("p"), poison, form)
	if !errors.Is(err, storage.ErrCorrupt) || done.Keys > 0 || !record.IsPoison(poison) || !bytes.Equal(f.stored(t, kit.Rows.HeadKey("p")), poison) {
		t.Errorf("a poisoned head: purged %+v: %v", done, err)
	}
	for _, key := range [][]byte{{1, 2}, kit.Rows.Key("p", 1)[:14]} {
		if _, err := f.Purger.PurgeRows(t.Context(), rangeOf("p"), [][]byte{key}, form); !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("a key of %d bytes: %v", len(key), err)
		}
	}
	if n := testutil.ToFloat64(f.metrics.purgedKeys); n > 0 {
		t.Errorf("%v keys counted", n)
	}
}

// BenchmarkPurge is what a row costs that its partition's head hides, in partitions
// of 1,000 rows on a store in memory.
func BenchmarkPurge(b *testing.B) {
	const rows = 1000
	f := start(b, 1, nil)
	head := record.Head{Deletion: record.Deletion{Timestamp: 20, Seconds: 100}}
	value := kit.Fragment(10, strings.Repeat("v", 256))
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		b.StopTimer()
		name := fmt.Sprint("p", i)
		keys, entries := make([][]byte, rows), record.AppendEntry(nil, kit.Rows.HeadKey(name), head.Append(nil))
		for n := range keys {
			keys[n] = kit.Rows.Key(name, n)
			entries = record.AppendEntry(entries, keys[n], value)
		}
		f.mustApply(b, wire.Group{Version: 1, Count: rows + 1, Entries: entries})
		b.StartTimer()
		if done := f.purge(b, name, record.PurgeForm{}, keys...); done.Keys != rows {
			b.Fatalf("purged %+v", done)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
}
