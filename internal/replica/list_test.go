package replica

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/replica/directory"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func ranges(all ...token.RangeID) (s token.Set) {
	for _, id := range all {
		s.Add(id)
	}
	return s
}

// failer is a test, or one of its properties.
type failer interface {
	Helper()
	Fatalf(string, ...any)
}

// list lists the partitions of a table in pages of some size.
func (f *fixture) list(tb failer, table uint32, page int, change func(*wire.ListRequest)) (all []string) {
	tb.Helper()
	q := &wire.ListRequest{Version: f.View().Version.Number, Table: table, Ranges: token.AllRanges(), MaxRows: page, Now: kit.Day(1).Unix()}
	if change != nil {
		change(q)
	}
	for more := true; more; {
		a := f.List(f.ctx, peer, q)
		if a.Verdict.Code != wire.OK || !a.Missing.Empty() {
			tb.Fatalf("list: %v, %d ranges are missing", a.Verdict.Err(), a.Missing.Len())
		}
		for rest := a.Names; len(rest) > 0; {
			name, _, next, err := record.NextEntry(rest)
			if err != nil {
				tb.Fatalf("%v", err)
			}
			all, rest = append(all, string(name)), next
		}
		q.After, more = a.Through, a.More
	}
	return all
}

// rowsOfDays lists what is stored: names, and their windows.
func (f *fixture) rowsOfDays(tb failer) (found map[string]bool) {
	found = map[string]bool{}
	f.walk(tb, record.AppendSpacePrefix(nil, kit.Days.ID, record.SpaceWindows), record.AppendSpacePrefix(nil, kit.Days.ID, record.SpaceWindows+1), func(key []byte) {
		k, _ := record.ParseKey(key)
		found[fmt.Sprintf("%q %d", k.Partition, k.Window)] = true
	})
	return found
}

func (f *fixture) entries(tb failer) (found map[string]bool) {
	found = map[string]bool{}
	lower, upper := names.AllBounds()
	f.walk(tb, lower, upper, func(key []byte) {
		var e names.Entry
		if err := e.Parse(key); err != nil {
			tb.Fatalf("%v", err)
		}
		found[fmt.Sprintf("%q %d", e.Name, e.Window)] = true
	})
	return found
}

func (f *fixture) walk(tb failer, lower, upper []byte, see func(key []byte)) {
	tb.Helper()
	cursor, err := f.engine.Cursor(lower, upper)
	if err != nil {
		tb.Fatalf("%v", err)
	}
	for ok := cursor.Seek(lower); ok; ok = cursor.Next() {
		see(cursor.Key())
	}
	if err := cursor.Close(); err != nil {
		tb.Fatalf("%v", err)
	}
}

// tidy lets the directory be looked through once.
func (f *fixture) tidy(tb failer) {
	f.Directory.Hurry()
	for began := false; !began || f.Directory.Pause() > 0; began = true {
		if _, err := f.Directory.Tidy(f.ctx); err != nil {
			tb.Fatalf("%v", err)
		}
	}
}

// history is what was done to a replica: rows by partition and day, with their timestamps.
type history struct {
	t    *testing.T
	few  func(*Config, *storage.Config) // slots
	f    *fixture
	rows map[string]map[int]int64
	now  int64
}

var listed = []string{"a", "a\x00", "a\x00b", "a/1", "a/2", "b", "b/\xff", "\x00"}

func (h *history) act(t *rapid.T, fs vfs.FS) {
	name := rapid.SampledFrom(listed).Draw(t, "name")
	day := rapid.IntRange(1, 6).Draw(t, "day")
	id := token.Of([]byte(name)).Range()
	h.now++
	switch what := rapid.IntRange(0, 9).Draw(t, "what"); what {
	default:
		h.apply(t, kit.Days.Entry(name, day, h.now, "v"))
		if h.rows[name] == nil {
			h.rows[name] = map[int]int64{}
		}
		h.rows[name][day] = h.now
	case 5:
		h.apply(t, kit.Days.HeadEntry(name, record.Head{Deletion: record.Deletion{Timestamp: h.now, Seconds: h.now}}))
		delete(h.rows, name)
	case 6:
		row := record.Row{Deletion: record.Deletion{Timestamp: h.now, Seconds: h.now}}
		h.apply(t, record.AppendEntry(nil, kit.Days.Key(name, day), row.Append(nil)))
		delete(h.rows[name], day)
	case 7:
		h.purge(t, name)
	case 8: // the range is lost
		if _, err := h.f.Ownership.empty(h.f.ctx, deferrable, h.f.View(), id, func(*schema.TableView) bool { return true }); err != nil {
			t.Fatal(err)
		}
		for other := range h.rows {
			if token.Of([]byte(other)).Range() == id {
				delete(h.rows, other)
			}
		}
	case 9:
		h.f.Close()
		if err := h.f.engine.Close(); err != nil {
			t.Fatal(err)
		}
		h.f = newFixture(h.t, fs, 2, h.few)
	}
}

func (h *history) apply(t *rapid.T, entry []byte) {
	s := newSink()
	g := group(entry)
	g.Version = h.f.View().Version.Number
	h.f.Apply(peer, g, time.Time{}, s, 1)
	if v := <-s.verdict; v.Code != wire.OK {
		t.Fatal(v.Err())
	}
}

// purge drops what is deleted of a partition.
func (h *history) purge(t *rapid.T, name string) {
	id, form := token.Of([]byte(name)).Range(), record.PurgeForm{Horizon: h.now}
	for window := range 8 {
		lower := (&names.Entry{Table: kit.Days.ID, Name: []byte(name), Window: daysLeaf(name, window).Window}).Rows()
		var keys [][]byte
		h.f.walk(t, lower, directory.Partition(lower).Upper, func(key []byte) { keys = append(keys, slices.Clone(key)) })
		if _, err := h.f.Purger.PurgeRows(h.f.ctx, id, keys, form); err != nil {
			t.Fatal(err)
		}
	}
	key := kit.Days.HeadKey(name)
	cursor, err := h.f.engine.Cursor(key, append(slices.Clone(key), 0))
	if err != nil {
		t.Fatal(err)
	}
	var was []byte
	if cursor.Seek(key) {
		was, err = cursor.Value()
		was = slices.Clone(was)
	}
	if err := cursor.Close(); err != nil {
		t.Fatal(err)
	}
	if _, purged := h.f.Purger.PurgeHead(h.f.ctx, id, key, was, form); err != nil || purged != nil {
		t.Fatal(err, purged)
	}
}

// TestListAgainstAModel: after any writes, deletions, purges, lost ranges and restarts the list has
// the partitions with visible rows, each once and in order, by pages of any size; every row
// has its entry, and no entry is without rows once they were looked through.
func TestListAgainstAModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		fs := vfs.NewMem()
		slots := rapid.SampledFrom([]int{4, 1000}).Draw(rt, "slots") // with few, entries are forgotten and written again
		h := &history{t: t, few: func(c *Config, _ *storage.Config) { c.NameSlots, c.NameSlotsGrow = slots, slots > 4 }, rows: map[string]map[int]int64{}}
		h.f = newFixture(t, fs, 2, h.few)
		defer func() { h.f.stop(t) }()
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			h.act(rt, fs)
			h.checkStoredNames(rt)
		}
		var want []string
		for name, rows := range h.rows {
			if len(rows) > 0 {
				want = append(want, name)
			}
		}
		slices.Sort(want)
		for _, page := range []int{1, 3, 100} {
			if got := h.f.list(rt, kit.Days.ID, page, nil); !slices.Equal(got, want) {
				rt.Fatalf("pages of %d: %q, want %q", page, got, want)
			}
		}
		rows, entries := h.f.rowsOfDays(rt), h.f.entries(rt)
		for at := range rows {
			if !entries[at] {
				rt.Fatalf("rows of %s have no entry", at)
			}
		}
		h.f.tidy(rt)
		if entries = h.f.entries(rt); !maps.Equal(entries, rows) {
			rt.Fatalf("entries %v of rows %v", entries, rows)
		}
		// What was removed is written again.
		for _, name := range listed {
			h.now++
			h.apply(rt, kit.Days.Entry(name, 1, h.now, "v"))
		}
		if got := h.f.list(rt, kit.Days.ID, 1, nil); len(got) != len(listed) {
			rt.Fatalf("%q lacks what was written again", got)
		}
	})
}

// TestListWithoutADirectory: a store that was written without one lists nothing until all rows
// were looked through, and then everything. So does one that has lost entries.
func TestListWithoutADirectory(t *testing.T) {
	fs := vfs.NewMem()
	f := newFixture(t, fs, 2, nil)
	defer func() { f.stop(t) }()
	var want []string
	for i := range 30 {
		want = append(want, fmt.Sprintf("p%02d", i))
		f.mustApply(t, group(dayEntry(want[i], 1), dayEntry(want[i], 2)))
	}
	lower, upper := names.AllBounds()
	lose := func(complete bool) {
		t.Helper()
		err := f.Leaves.stage(t.Context(), 0, func(b *storage.Batch, _ *leafTracker) {
			b.DeleteRange(lower, upper)
			if !complete {
				b.Delete([]byte(names.Complete))
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func(when string) {
		t.Helper()
		a := f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges()})
		if a.Verdict.Code != wire.OK || a.Missing != token.AllRanges() {
			t.Errorf("%s: %+v", when, a)
		}
		for range 4 {
			if _, err := f.Directory.Tidy(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := f.list(t, kit.Days.ID, 7, nil); !slices.Equal(got, want) {
			t.Errorf("%s, and looked through: %q", when, got)
		}
	}
	lose(false)
	f.stop(t)
	f = newFixture(t, fs, 2, nil)
	check("written without one")
	lose(true)
	f.Directory.Lose()
	check("a batch has failed")
}

// TestListDetails: rows are counted while they are few; the last one is that which a reader sees.
func TestListDetails(t *testing.T) {
	f := start(t, 1, func(c *Config, _ *storage.Config) { c.MaxLooked = 10 })
	const many = 2000
	var entries [][]byte
	for n := range many {
		entries = append(entries, dayEntry("many", n))
	}
	f.mustApply(t, group(entries...))
	f.mustApply(t, group(dayEntry("few", 1), dayEntry("few", 2), dayEntry("few", 3)))
	gone := record.Row{Deletion: record.Deletion{Timestamp: 20, Seconds: 1}}
	f.mustApply(t, group(record.AppendEntry(nil, kit.Days.Key("few", 3), gone.Append(nil))))
	f.mustApply(t, group(dayEntry("two", 1), dayEntry("two", 2)))
	outlines := func() map[string]wire.Outline {
		t.Helper()
		a := f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges(), Details: true})
		found := map[string]wire.Outline{}
		for rest := a.Names; len(rest) > 0; {
			name, outline, next, err := record.NextEntry(rest)
			var o wire.Outline
			if err == nil {
				err = wire.DecodeOutline(outline, &o)
			}
			if err != nil {
				t.Fatal(err)
			}
			found[string(name)], rest = o, next
		}
		return found
	}
	all := outlines()
	if o := all["few"]; o.Rows != 2 || o.About || o.Bytes == 0 || string(o.Last) != string(kit.Days.Suffix(2)) {
		t.Errorf("few: %+v", o)
	}
	if few, two := all["few"].Bytes, all["two"].Bytes; few != two {
		t.Errorf("two rows have %d bytes, but %d beside a deleted one", two, few)
	}
	if o := all["many"]; o.Rows < countMin || !o.About || string(o.Last) != string(kit.Days.Suffix(many-1)) {
		t.Errorf("many: %+v", o)
	}
}

// TestListAfterRetention: what has left is gone from the list at once.
func TestListAfterRetention(t *testing.T) {
	f := start(t, 2, nil)
	f.mustApply(t, group(dayEntry("old", 1), dayEntry("both", 1)))
	f.mustApply(t, group(dayEntry("both", 5), dayEntry("new", 5)))
	if err := f.Adopt(t.Context(), f.first.Raise(kit.Days.ID, daysLeaf("p", 4).Window).View()); err != nil {
		t.Fatal(err)
	}
	if got := f.list(t, kit.Days.ID, 10, nil); !slices.Equal(got, []string{"both", "new"}) {
		t.Errorf("listed: %q", got)
	}
	got := f.list(t, kit.Days.ID, 10, func(q *wire.ListRequest) { q.Prefix, q.After = []byte("n"), []byte("a") })
	if !slices.Equal(got, []string{"new"}) {
		t.Errorf("with a prefix: %q", got)
	}
	if f.tidy(t); len(f.entries(t)) != 2 {
		t.Errorf("entries: %v", f.entries(t))
	}
}

// TestListUnread: a name of which nothing can be read is left to other replicas, unless these
// cannot read it either.
func TestListUnread(t *testing.T) {
	f := start(t, 2, nil)
	f.mustApply(t, group(dayEntry("bad", 1)))
	f.mustApply(t, group(dayEntry("good", 1)))
	f.mustApply(t, group(record.AppendEntry(nil, kit.Days.Key("bad", 1), []byte("no fragment"))))
	q := &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges()}
	a := f.List(t.Context(), peer, q)
	if name, _, rest, err := record.NextEntry(a.Names); err != nil || string(name) != "good" || len(rest) > 0 || a.Missing != ranges(token.Of([]byte("bad")).Range()) {
		t.Errorf("%+v, %v", a, err)
	}
	if got := f.list(t, kit.Days.ID, 10, func(q *wire.ListRequest) { q.Unread = true }); !slices.Equal(got, []string{"bad", "good"}) {
		t.Errorf("listed: %q", got)
	}
}

// TestNamesOfWhatWasDropped: while rows that were damaged are missing here, other replicas are asked
// for their names, also after names without rows were removed. Nobody calls them erased.
func TestNamesOfWhatWasDropped(t *testing.T) {
	f := start(t, 2, nil)
	f.mustApply(t, group(dayEntry("bad", 1)))
	f.mustApply(t, group(dayEntry("good", 1)))
	leaf, _ := record.LeafOf(kit.Days.Key("bad", 1))
	if dropped, err := f.Quarantine.Drop(t.Context(), f.addGap(t, gap(storage.Dropping, leaf))); err != nil || !dropped {
		t.Fatalf("dropped %v, %v", dropped, err)
	}
	f.tidy(t)
	a := f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges()})
	if a.Missing != ranges(leaf.Range) {
		t.Errorf("%d ranges are left to others: %+v", a.Missing.Len(), a)
	}
	if left, _, err := f.Eraser.Left(t.Context(), kit.Days.ID, []byte("bad"), 1000); !errors.Is(err, storage.ErrGap) {
		t.Errorf("what is missing here for now: left %v, %v", left, err)
	}
}

// TestDamagedNames: while names cannot be read other replicas list, and soon they are written again
// from the rows.
func TestDamagedNames(t *testing.T) {
	fs := vfs.NewMem()
	f := newFixture(t, fs, 1, nil)
	random := rand.New(rand.NewPCG(1, 2))
	var want []string
	for range 3000 {
		name := make([]byte, 60) // which no compression makes small
		for i := range name {
			name[i] = byte(1 + random.UintN(255))
		}
		want = append(want, string(name))
		f.mustApply(t, group(dayEntry(want[len(want)-1], 1)))
	}
	slices.Sort(want)
	if err := f.engine.Wipe(t.Context(), []storage.Span{{Lower: []byte{0}, Upper: []byte{0xff}}}); err != nil { // tables are in order then
		t.Fatal(err)
	}
	f.stop(t)
	entries, _ := names.AllBounds()
	flip(t, fs, []byte(want[1000][20:28]), bytes.TrimLeft(entries, "\x00")) // not in the rows, which have the name too
	f = newFixture(t, fs, 1, nil)
	defer func() { f.stop(t) }()
	a := f.List(t.Context(), peer, &wire.ListRequest{Version: 1, Table: kit.Days.ID, Ranges: token.AllRanges()})
	if a.Verdict.Code != wire.OK || a.Missing != token.AllRanges() {
		t.Fatalf("with damage: %v, %d ranges are missing", a.Verdict, a.Missing.Len())
	}
	for step := range 10 {
		if _, err := f.Directory.Tidy(t.Context()); err != nil {
			t.Fatal(err)
		}
		if step == 0 { // entries are cut away, and not written again yet
			f.stop(t)
			f = newFixture(t, fs, 1, nil)
		}
	}
	if got := f.list(t, kit.Days.ID, 1000, nil); !slices.Equal(got, want) {
		t.Errorf("%d names are listed, want %d", len(got), len(want))
	}
	if len(f.Quarantine.All()) > 0 {
		t.Errorf("rows are taken for damaged: %+v", f.Quarantine.All())
	}
}

// TestNamesOfDamagedRows: damage that stops the search for names is mended, and does not wait until
// somebody else meets it.
func TestNamesOfDamagedRows(t *testing.T) {
	fs := vfs.NewMem()
	f := newFixture(t, fs, 1, nil)
	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, 40<<10) // which has a block
	for i := range 20 {
		random.Read(value)
		f.mustApply(t, group(kit.Days.Entry(fmt.Sprint(i), 1, 10, string(value))))
	}
	if err := f.engine.Wipe(t.Context(), []storage.Span{{Lower: []byte{0}, Upper: []byte{0xff}}}); err != nil {
		t.Fatal(err)
	}
	f.stop(t)
	flip(t, fs, value[1000:1010], nil)
	f = newFixture(t, fs, 1, nil)
	defer func() { f.stop(t) }()
	f.Directory.Lose()
	if _, err := f.Directory.Tidy(t.Context()); !errors.Is(err, storage.ErrCorrupt) || len(f.Quarantine.All()) != 1 {
		t.Errorf("%v; gaps %+v", err, f.Quarantine.All())
	}
}

// TestNamesOutliveTheDisk: while a disk cannot be read nobody knows which names have rows, so all stay.
func TestNamesOutliveTheDisk(t *testing.T) {
	fails := atomic.Bool{}
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if fails.Load() && op.Kind == errorfs.OpFileReadAt && strings.HasSuffix(op.Path, ".sst") {
			return errors.New("the disk does not answer")
		}
		return nil
	}))
	f := newFixture(t, fs, 1, nil)
	for i := range 3000 {
		f.mustApply(t, group(dayEntry(fmt.Sprintf("%x", sha256.Sum256([]byte{byte(i), byte(i >> 8)})), 1)))
	}
	if err := f.engine.Wipe(t.Context(), []storage.Span{{Lower: []byte{0}, Upper: []byte{0xff}}}); err != nil { // nothing is in memory then
		t.Fatal(err)
	}
	f.stop(t)
	f = newFixture(t, fs, 1, nil)
	defer func() { f.stop(t) }()
	want := f.entries(t) // which are cached from here on
	fails.Store(true)
	f.tidy(t)
	fails.Store(false)
	if got := f.entries(t); len(want) != 3000 || !maps.Equal(got, want) {
		t.Errorf("%d of %d names are left", len(got), len(want))
	}
}

// flip flips a bit of some bytes in each table that has them, and that has other bytes too.
func flip(t *testing.T, fs vfs.FS, near, other []byte) {
	t.Helper()
	files, err := fs.List("data/rows")
	if err != nil {
		t.Fatal(err)
	}
	flipped := false
	for _, name := range files {
		if !strings.HasSuffix(name, ".sst") {
			continue
		}
		file, err := fs.OpenReadWrite("data/rows/"+name, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		info, err := file.Stat()
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, info.Size())
		if _, err := file.ReadAt(b, 0); err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(b, near); at >= 0 && bytes.Contains(b, other) {
			flipped = true
			_, err = file.WriteAt([]byte{b[at] ^ 1}, int64(at))
		}
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if !flipped {
		t.Fatal("the name is in no table")
	}
}

// hurried is a context whose time is over, though nobody has given up.
type hurried struct{ context.Context }

func (hurried) Deadline() (time.Time, bool) { return time.Now().Add(-time.Hour), true }

// TestListWithoutTime: each page comes by at least one name, and a stream that may have events is
// listed.
func TestListWithoutTime(t *testing.T) {
	f := start(t, 1, func(c *Config, _ *storage.Config) { c.MaxLooked = 10 })
	var entries [][]byte
	shape := kit.Days.Shape()
	for n := range 100 { // of one day
		suffix, err := shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(kit.Day(1).UnixMilli()+int64(n))))
		if err != nil {
			t.Fatal(err)
		}
		key, err := shape.AppendRowKey(nil, token.Of([]byte("deleted")), []byte("deleted"), suffix)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, record.AppendEntry(nil, key, kit.Fragment(10, "v")))
	}
	f.mustApply(t, group(entries...))
	f.mustApply(t, group(deletion(kit.Days.ID, "deleted")))
	f.mustApply(t, group(dayEntry("here", 1)))
	if got := f.list(t, kit.Days.ID, 10, nil); !slices.Equal(got, []string{"here"}) {
		t.Errorf("with time: %q", got)
	}
	f.ctx = hurried{f.ctx}
	if got := f.list(t, kit.Days.ID, 10, nil); !slices.Equal(got, []string{"deleted", "here"}) {
		t.Errorf("without time: %q", got)
	}
}
