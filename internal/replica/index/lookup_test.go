package index

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func drawTerm(t *rapid.T) []byte {
	return rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 0x40, 0xff}), 0, 3).Draw(t, "term")
}

// TestEntriesKeepTheOrderOfTerms, whatever follows a term, and can be taken apart again.
func TestEntriesKeepTheOrderOfTerms(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var terms, keys [2][]byte
		for i := range keys {
			position := record.AppendPartition(nil, token.Token(rapid.Int64().Draw(t, "token")), drawTerm(t))
			terms[i] = drawTerm(t)
			keys[i] = append(appendTerm(make([]byte, termOffset), terms[i]), position...)
			if e, err := parseEntry(keys[i]); err != nil || !bytes.Equal(e.position(), position) {
				t.Fatalf("%x has the position %x (%v), want %x", keys[i], e.position(), err, position)
			}
		}
		if order := bytes.Compare(terms[0], terms[1]); order != 0 && order != bytes.Compare(keys[0], keys[1]) {
			t.Fatalf("the terms %x have the entries %x", terms, keys)
		}
	})
}

// TestLookupAgainstModel: in batches of any size, and with any skips, a lookup returns the wanted
// positions in order, each once.
func TestLookupAgainstModel(t *testing.T) {
	engine, table := kit.Engine(t), kit.Rows.Table
	rapid.Check(t, func(rt *rapid.T) {
		table.ID++
		x := newIndex(&schema.TableView{Table: &table}, schema.Index{Column: kit.Column})
		l := lookup{ctx: t.Context(), index: x, windows: []uint32{2, 0}, size: rapid.IntRange(1, 4).Draw(rt, "size")}
		l.terms = []termSpan{singleTerm(drawTerm(rt)), {Span: storage.Span{Lower: singleTerm(drawTerm(rt)).Lower, Upper: singleTerm(drawTerm(rt)).Upper}}}
		first := token.RangeID(rapid.IntRange(0, 600).Draw(rt, "first"))
		l.ranges, l.last = token.Between(0, first/2).Or(token.Between(first, 1000)), cmp.Or(token.Token(rapid.Int64Min(0).Draw(rt, "last")), token.Max)
		var want [][]byte
		err := engine.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
			for i := range 60 {
				partition, window, term := fmt.Append(nil, i%23), uint32(i%3), appendTerm(nil, []byte{0, 1, 0x40, 0xff}[i%4:][:min(i%5, 4-i%4)])
				at := token.Of(partition)
				position := record.AppendPartition(nil, at, partition)
				b.Insert(slices.Concat(x.appendWindow(nil, window), term, position))
				wanted := func(s termSpan) bool { return storage.Gaps{s.Span}.Has(term) }
				if window != 1 && slices.ContainsFunc(l.terms, wanted) && l.ranges.Has(at.Range()) && at <= l.last {
					want = append(want, position)
				}
			}
			return nil
		})
		var opening error
		l.cursor, opening = engine.Cursor(x.prefix, x.span().Upper)
		if err := errors.Join(err, opening); err != nil {
			rt.Fatal(err)
		}
		defer l.cursor.Close()
		slices.SortFunc(want, bytes.Compare)
		want = slices.CompactFunc(want, bytes.Equal)
		if err := l.collect(nil); err != nil {
			rt.Fatal(err)
		}
		var from []byte
		for i := 0; i < len(want); i++ {
			if skip := rapid.IntRange(0, 5).Draw(rt, "skip"); skip > 3 && i+skip < len(want) {
				i += skip
				from = want[i]
			}
			if e, _, err := l.seek(from); err != nil || !bytes.Equal(e.position(), want[i]) {
				rt.Fatalf("position %d is %x (%v), want %x", i, e.position(), err, want[i])
			}
			from = append(bytes.Clone(want[i]), 0)
		}
		if e, more, err := l.seek(from); more || err != nil {
			rt.Fatalf("after the last position comes %x (%v)", e.key, err)
		}
	})
}

// TestWideRangeIsLeftToTheTable, and a narrow one is not. A few long entries make a range wide too.
func TestWideRangeIsLeftToTheTable(t *testing.T) {
	engine := kit.Engine(t)
	table := kit.Rows
	table.Indexes = []schema.Index{{Name: "i", Column: kit.Column}}
	view := kit.Cluster(t, kit.Members(1), 1, table).View()
	s, err := New(Env{Engine: engine, Gaps: func() storage.Gaps { return nil }, Logger: kit.Logger(), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	s.rangeMax = 5
	err = s.commit(t.Context(), 1, func(b *storage.Batch) {
		for i := range 10 {
			b.Merge(table.Key("p", i), kit.Fragment(1, fmt.Sprint(i)))
		}
		for i := range 2 {
			b.Merge(table.Key("q", i), kit.Fragment(1, "3"+strings.Repeat("x", termMax)))
		}
	})
	if _, building := s.Step(t.Context(), view); err != nil || building != nil {
		t.Fatal(err, building)
	}
	for _, below := range []string{"9", "3", "9", "4"} {
		q := wire.ScanRequest{Indexed: 1, Filter: []wire.Condition{{Column: kit.Column, Op: uint8(schema.Less), Values: [][]byte{[]byte(below)}}}}
		if below == "4" { // only three entries
			q.Indexed, q.Filter = 2, append(q.Filter, wire.Condition{Column: kit.Column, Op: uint8(schema.Greater), Values: [][]byte{[]byte("3")}})
		}
		source, err := s.Open(t.Context(), view.Table(table.ID), &q, storage.ScanRequest{Ranges: token.AllRanges(), First: token.Min, Last: token.Max})
		if source != nil {
			err = source.Close()
		}
		if err != nil || (source != nil) != (below == "3") {
			t.Errorf("below %s: the index is used: %t (%v)", below, source != nil, err)
		}
	}
}
