package names

import (
	"bytes"
	"cmp"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func drawEntry(t *rapid.T) Entry {
	return Entry{
		Table:  rapid.Uint32Range(1, 3).Draw(t, "table"),
		Name:   rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 2, 'a', 0xfe, 0xff}), 0, 6).Draw(t, "name"),
		Window: rapid.Uint32().Draw(t, "window"),
	}
}

// TestKeys: keys mean their entries, and sort by table, name, and from the newest window on. Bounds
// have the names that begin as asked for and come after another.
func TestKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawEntry(t), drawEntry(t)
		x, y := a.Append(nil), b.Append(nil)
		var got Entry
		if err := got.Parse(x); err != nil || got.Table != a.Table || !bytes.Equal(got.Name, a.Name) || got.Window != a.Window {
			t.Fatalf("%+v became %+v, %v", a, got, err)
		}
		want := cmp.Or(cmp.Compare(a.Table, b.Table), bytes.Compare(a.Name, b.Name), cmp.Compare(b.Window, a.Window))
		if bytes.Compare(x, y) != want {
			t.Fatalf("%+v and %+v: order %d, want %d", a, b, bytes.Compare(x, y), want)
		}
		begin := a.Name[:rapid.IntRange(0, len(a.Name)).Draw(t, "prefix")]
		lower, upper := Bounds(a.Table, begin, b.Name)
		for _, e := range []*Entry{&a, &b} {
			in := e.Table == a.Table && bytes.HasPrefix(e.Name, begin) && (len(b.Name) == 0 || bytes.Compare(e.Name, b.Name) > 0)
			if key := e.Append(nil); in != (bytes.Compare(lower, key) <= 0 && bytes.Compare(key, upper) < 0) {
				t.Fatalf("%+v in the bounds of %q after %q: want %t", e, begin, b.Name, in)
			}
		}
		if beyond := AppendBeyond(nil, a.Table, a.Name); bytes.Compare(beyond, x) <= 0 || a.Table == b.Table && bytes.Compare(b.Name, a.Name) > 0 && bytes.Compare(beyond, y) > 0 {
			t.Fatalf("beyond %q is in the wrong place beside %q", a.Name, b.Name)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add((&Entry{Table: 1, Name: []byte("a\x00b"), Window: 7}).Append(nil))
	f.Add([]byte(prefix + "\x00\x00\x00\x01\x00\x02\x00\x01\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, key []byte) {
		var e Entry
		if e.Parse(key) == nil && !bytes.Equal(e.Append(nil), key) {
			t.Errorf("%x means %+v, which is %x", key, e, e.Append(nil))
		}
	})
}

// TestWriter: each partition needs an entry for each window, once; what was forgotten is needed again.
func TestWriter(t *testing.T) {
	w := NewWriter(1 << 10)
	need := func(key []byte) bool { return w.Need(key) != nil }
	for day := range 3 {
		for _, name := range []string{"a", "b"} {
			key := kit.Days.Key(name, day)
			if !need(key) || need(key) || need(kit.Rows.Key(name, day)) || need(kit.Days.HeadKey(name)) || need(key) {
				t.Errorf("day %d of %s", day, name)
			}
		}
	}
	key := kit.Days.Key("a", 1)
	k, err := record.ParseKey(key)
	if err != nil {
		t.Fatal(err)
	}
	w.Forget((&Entry{Table: k.Table, Name: k.Partition, Window: k.Window}).Rows())
	if !need(key) || need(kit.Days.Key("b", 1)) {
		t.Error("only what was forgotten is needed again")
	}
	if w.ForgetAll(); !need(key) || !need(kit.Days.Key("b", 1)) {
		t.Error("all was forgotten")
	}
}

// TestWriterRemembersWhatFits: with ten slots for each partition, hardly an entry is written twice.
// One slot for each hash would repeat a tenth of them in every round.
func TestWriterRemembersWhatFits(t *testing.T) {
	const partitions = 2000
	w := NewWriter(10 * partitions)
	needed := 0
	for i := range 2 * partitions {
		if w.Need(kit.Days.Key(fmt.Sprint(i%partitions), 1)) != nil {
			needed++
		}
	}
	if repeated := needed - partitions; repeated < 0 || repeated > partitions/50 {
		t.Errorf("%d entries of %d were needed again", repeated, partitions)
	}
}

// BenchmarkNeed is the cost of a row: of the same partition as the one before, of another whose
// entry was written, and of a new one.
func BenchmarkNeed(b *testing.B) {
	keys := make([][]byte, 1<<16)
	for i := range keys {
		keys[i] = kit.Days.Key(fmt.Sprint("harbour/tugs/", i), 1)
	}
	b.Run("same", func(b *testing.B) {
		w := NewWriter(1 << 20)
		for b.Loop() {
			w.Need(keys[0])
		}
	})
	b.Run("known", func(b *testing.B) {
		w := NewWriter(1 << 20)
		for i := 0; b.Loop(); i++ {
			w.Need(keys[i%len(keys)])
		}
	})
	b.Run("new", func(b *testing.B) {
		w := NewWriter(1)
		for i := 0; b.Loop(); i++ {
			w.Need(keys[i%len(keys)])
		}
	})
}
