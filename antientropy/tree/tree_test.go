package tree

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func write(tb testing.TB, e *storage.Engine, entries ...[2][]byte) {
	tb.Helper()
	err := e.Rewrite(tb.Context(), 0, func(b *storage.Batch) error {
		for _, e := range entries {
			b.Merge(e[0], e[1])
		}
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
}

func deletion(ts int64) []byte {
	h := record.Head{Deletion: record.Deletion{Timestamp: ts, Seconds: 1}}
	return h.Append(nil)
}

// inRange returns partitions of one range, in the order of their keys, whose leaves have part 0.
func inRange(id token.RangeID, n int) (names []string) {
	for i := 0; len(names) < n; i++ {
		name := string(binary.AppendUvarint([]byte("p"), uint64(i)))
		if token.Of([]byte(name)).Range() == id && record.PartOf(token.Of([]byte(name))) == 0 {
			names = append(names, name)
		}
	}
	return names
}

var all = Limits{Rows: 1 << 30, Time: time.Hour}

// TestWalkSeesRowsThroughTheirHeads: among partitions with and without heads, and
// heads without rows, each row is seen through its own head.
func TestWalkSeesRowsThroughTheirHeads(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		e := kit.Engine(t)
		names := inRange(7, 6)
		want := map[string]bool{} // keys: whether they count
		for _, name := range names {
			deletedAt := rapid.SampledFrom([]int64{0, 5}).Draw(rt, "deleted")
			if deletedAt > 0 {
				write(t, e, [2][]byte{kit.Rows.HeadKey(name), deletion(deletedAt)})
			}
			for i := range rapid.IntRange(0, 3).Draw(rt, "rows") {
				ts := rapid.Int64Range(4, 6).Draw(rt, "ts")
				key := kit.Rows.Key(name, i)
				write(t, e, [2][]byte{key, kit.Fragment(ts, "v")})
				want[string(key)] = ts > deletedAt
			}
		}
		got := map[string]bool{}
		leaf := record.Leaf{Range: 7, Table: kit.Rows.ID, Space: record.SpaceRows}
		w := NewWalker(e)
		// In pieces, which see what one walk would.
		span := Span{Leaf: leaf}
		for rows := 0; ; {
			at, err := w.Walk(span, Form{}, Limits{Rows: 2, Time: time.Hour}, func(key, _ []byte, _ record.Digest, counts bool) bool {
				got[string(key)] = counts
				return true
			})
			if err != nil {
				rt.Fatal(err)
			}
			if rows += at.Rows; at.Through == nil {
				if rows != len(want) {
					rt.Errorf("%d rows in pieces, not %d", rows, len(want))
				}
				break
			}
			span.After = at.Through
		}
		for key, counts := range want {
			if c, ok := got[key]; !ok || c != counts {
				rt.Errorf("key %x: seen %v, counts %v, not %v", key, ok, c, counts)
			}
		}
	})
}

// TestWalkKeepsToItsSpan: only keys of the leaf, after one, up to and with another.
func TestWalkKeepsToItsSpan(t *testing.T) {
	e := kit.Engine(t)
	name := inRange(7, 1)[0]
	for i := range 6 {
		write(t, e, [2][]byte{kit.Rows.Key(name, i), kit.Fragment(1, "v")}, [2][]byte{kit.Rows.Key("elsewhere", i), kit.Fragment(1, "v")})
	}
	leaf := record.Leaf{Range: 7, Table: kit.Rows.ID, Space: record.SpaceRows}
	w := NewWalker(e)
	var keys [][]byte
	at, err := w.Walk(Span{Leaf: leaf, After: kit.Rows.Key(name, 1), Through: kit.Rows.Key(name, 4)}, Form{}, all, func(key, _ []byte, _ record.Digest, _ bool) bool {
		keys = append(keys, bytes.Clone(key))
		return true
	})
	if err != nil || at.Through != nil || len(keys) != 3 || !bytes.Equal(keys[0], kit.Rows.Key(name, 2)) {
		t.Errorf("%d keys, %+v, %v", len(keys), at, err)
	}
	if at, err = w.Walk(Span{Leaf: leaf, After: kit.Rows.Key(name, 4), Through: kit.Rows.Key(name, 2)}, Form{}, all, nil); err != nil || at.Rows != 0 {
		t.Errorf("an empty span: %+v %v", at, err)
	}
	late, err := w.Walk(Span{Leaf: leaf}, Form{}, all, func([]byte, []byte, record.Digest, bool) bool { return false })
	if err != nil || late.Rows != 1 || !bytes.Equal(late.Through, kit.Rows.Key(name, 0)) {
		t.Errorf("a walk that was ended: %+v %v", late, err)
	}
}

// TestWalkReportsDamage: what cannot be decoded is corrupt, in rows and heads.
func TestWalkReportsDamage(t *testing.T) {
	for _, bad := range [][2][]byte{
		{kit.Rows.Key(inRange(7, 1)[0], 1), []byte{99}},
		{kit.Rows.HeadKey(inRange(7, 1)[0]), []byte{99}},
	} {
		e := kit.Engine(t)
		write(t, e, bad, [2][]byte{kit.Rows.Key(inRange(7, 1)[0], 2), kit.Fragment(1, "v")})
		leaf := record.Leaf{Range: 7, Table: kit.Rows.ID, Space: record.SpaceRows}
		_, err := NewWalker(e).Walk(Span{Leaf: leaf}, Form{}, all, func([]byte, []byte, record.Digest, bool) bool { return true })
		if !errors.Is(err, storage.ErrCorrupt) {
			t.Errorf("%x: %v", bad[0], err)
		}
	}
}

// BenchmarkWalk hashes rows of about 300 bytes; one operation is one row.
func BenchmarkWalk(b *testing.B) {
	e := kit.Engine(b)
	r := record.Row{Liveness: record.Liveness{Timestamp: 1}}
	for column := range uint16(4) {
		r.Cells = append(r.Cells, record.Cell{Column: column, Timestamp: 1, Value: bytes.Repeat([]byte{1}, 60)})
	}
	fragment := r.Append(nil)
	const rows = 10_000
	for from := 0; from < rows; from += 100 {
		var entries [][2][]byte
		for i := range 100 {
			entries = append(entries, [2][]byte{kit.Rows.Key("p", from+i), fragment})
		}
		write(b, e, entries...)
	}
	leaf, _ := record.LeafOf(kit.Rows.Key("p", 1))
	w := NewWalker(e)
	b.ReportAllocs()
	var content record.LeafContent
	for n := 0; n < b.N; n += rows {
		if _, err := w.Walk(Span{Leaf: leaf}, Form{}, Limits{Rows: b.N - n, Time: time.Hour}, func(_, _ []byte, sum record.Digest, _ bool) bool {
			content.Add(sum)
			return true
		}); err != nil {
			b.Fatal(err)
		}
	}
}
