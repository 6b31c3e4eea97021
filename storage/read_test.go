package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// model is what storage should hold: fragments merged in memory, and found by
// looking at all of them.
type model struct {
	shape record.Shape
	rows  map[string][]byte // storage key → merged fragment
}

func (m *model) write(key, value []byte) {
	var merger record.Merger
	space, _ := record.KeySpace(key)
	merger.Reset(space)
	if old, ok := m.rows[string(key)]; ok {
		merger.Add(old)
	}
	merger.Add(value)
	m.rows[string(key)] = merger.Finish(nil)
}

// found is one row that a read should return.
type found struct {
	token     token.Token
	partition []byte
	suffix    []byte
	fragment  []byte
	live      bool
	hidden    bool // the head hides all of it
}

// all lists the rows in token order, at or above the floor.
func (m *model) all(t *rapid.T, now int64, floor uint32) []found {
	var rows []found
	for key, fragment := range m.rows {
		k, err := record.ParseKey([]byte(key))
		if err != nil {
			t.Fatal(err)
		}
		if k.Space == record.SpaceHeads || (k.Space == record.SpaceWindows && k.Window < floor) {
			continue
		}
		var head record.Head
		if b, ok := m.rows[string(m.shape.AppendHeadKey(nil, k.Token, k.Partition))]; ok {
			if err := record.DecodeHead(b, &head); err != nil {
				t.Fatal(err)
			}
		}
		var row record.Row
		if err := record.DecodeRow(fragment, &row); err != nil {
			t.Fatal(err)
		}
		rest := row.Without(head.ShadowAt(k.Suffix))
		live := row.Visible(head.ShadowAt(k.Suffix), now)
		rows = append(rows, found{k.Token, k.Partition, k.Suffix, fragment, live, rest.IsZero()})
	}
	slices.SortFunc(rows, func(a, b found) int {
		return bytes.Compare(
			append(record.AppendPartition(nil, a.token, a.partition), a.suffix...),
			append(record.AppendPartition(nil, b.token, b.partition), b.suffix...))
	})
	return rows
}

const modelEpoch = 1_700_000_000 // Unix seconds

func genShape(t *rapid.T) record.Shape {
	s := record.Shape{Table: 9, Clustering: []record.Component{{Type: types.Timestamp, Desc: rapid.Bool().Draw(t, "desc")}}}
	if rapid.Bool().Draw(t, "windowed") {
		s.Window = time.Hour
	}
	return s
}

func genSuffix(t *rapid.T, s *record.Shape, label string) []byte {
	ms := (modelEpoch + rapid.Int64Range(0, 5).Draw(t, label)*1800) * 1000
	suffix, err := s.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(ms)))
	if err != nil {
		t.Fatal(err)
	}
	return suffix
}

func genPartition(t *rapid.T, label string) []byte {
	return fmt.Appendf(nil, "p%d", rapid.IntRange(0, 3).Draw(t, label))
}

// genWrite is a row's fragment or a partition's deletion, with few timestamps.
func genWrite(t *rapid.T, s *record.Shape) (key, value []byte) {
	pk := genPartition(t, "pk")
	ts := rapid.Int64Range(1, 6).Draw(t, "ts")
	if rapid.IntRange(0, 4).Draw(t, "kind") == 0 {
		h := record.Head{Ranges: []record.RangeTombstone{{
			Start: genSuffix(t, s, "from"), End: genSuffix(t, s, "to"), Deletion: record.Deletion{Timestamp: ts, Seconds: modelEpoch},
		}}}
		if rapid.IntRange(0, 3).Draw(t, "whole") == 0 {
			h = record.Head{Deletion: record.Deletion{Timestamp: ts, Seconds: modelEpoch}}
		}
		return s.AppendHeadKey(nil, token.Of(pk), pk), h.Append(nil)
	}
	row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: ts, Value: fmt.Appendf(nil, "v%d", rapid.IntRange(0, 9).Draw(t, "value"))}}}
	switch rapid.IntRange(0, 5).Draw(t, "row") {
	case 0:
		row = record.Row{Deletion: record.Deletion{Timestamp: ts, Seconds: modelEpoch}}
	case 1:
		row.Cells[0].TTL, row.Cells[0].Expiry = 60, modelEpoch+rapid.Int64Range(0, 2).Draw(t, "expiry")
	}
	key, err := s.AppendRowKey(nil, token.Of(pk), pk, genSuffix(t, s, "suffix"))
	if err != nil {
		t.Fatal(err)
	}
	return key, row.Append(nil)
}

// TestReadsAgainstAModel: slices in both directions, with and without windows, give what a search through all rows gives.
func TestReadsAgainstAModel(t *testing.T) {
	engine := openTest(t)
	table := uint32(100)
	rapid.Check(t, func(t *rapid.T) {
		shape := genShape(t)
		table++
		shape.Table = table
		m := &model{shape: shape, rows: map[string][]byte{}}
		for range rapid.IntRange(0, 40).Draw(t, "writes") {
			key, value := genWrite(t, &shape)
			tok, _ := record.KeyToken(key)
			w := newWrite(key, value)
			if err := engine.Submit(engine.CommitterOf(tok.Range()), w); err != nil {
				t.Fatal(err)
			}
			if err := <-w.done; err != nil {
				t.Fatal(err)
			}
			m.write(key, value)
			if rapid.IntRange(0, 15).Draw(t, "flush") == 0 {
				if err := engine.rows.Flush(); err != nil {
					t.Fatal(err)
				}
			}
		}
		now, floor := int64(modelEpoch+1), uint32(0)
		if shape.Window > 0 && rapid.Bool().Draw(t, "floored") {
			floor, _ = shape.WindowAt(time.Unix(modelEpoch+3600, 0))
		}
		rows := m.all(t, now, floor)
		checkSlice(t, engine, &shape, rows, now, floor)
	})
}

// checkSlice pages through a slice: all rows that the head leaves anything of, once,
// in order, and no page ends before a limit does.
func checkSlice(t *rapid.T, e *Engine, shape *record.Shape, rows []found, now int64, floor uint32) {
	q := SliceRequest{
		Shape: shape, Partition: genPartition(t, "slice"), Reverse: rapid.Bool().Draw(t, "reverse"),
		MaxRows: rapid.IntRange(1, 5).Draw(t, "max"), MaxBytes: rapid.SampledFrom([]int{1, 60, 1 << 20}).Draw(t, "bytes"),
		MaxLooked: rapid.IntRange(0, 5).Draw(t, "looked"), Now: now, Floor: floor,
	}
	q.Token = token.Of(q.Partition)
	q.Tombstones = record.TombstoneScope(rapid.IntRange(0, 2).Draw(t, "tombstones"))
	if rapid.Bool().Draw(t, "start?") {
		q.Start = genSuffix(t, shape, "start")
	}
	if rapid.Bool().Draw(t, "end?") {
		q.End = genSuffix(t, shape, "end")
	}
	if q.Start != nil && q.End != nil && bytes.Compare(q.Start, q.End) > 0 {
		q.Start, q.End = q.End, q.Start
	}
	if q.Start != nil && rapid.Bool().Draw(t, "one row") {
		q.End = append(slices.Clone(q.Start), 0)
	}
	var want, got []string
	for _, r := range rows {
		if bytes.Equal(r.partition, q.Partition) && bytes.Compare(q.Start, r.suffix) <= 0 && (q.End == nil || bytes.Compare(r.suffix, q.End) < 0) && !r.hidden {
			want = append(want, fmt.Sprintf("%x %x %t", r.suffix, r.fragment, r.live))
		}
	}
	if q.Reverse {
		slices.Reverse(want)
	}
	for more := true; more; {
		var page Slice
		if err := e.Slice(t.Context(), &q, &page); err != nil {
			t.Fatal(err)
		}
		checkDigest(t, e, q, &page)
		last, live := entriesOf(t, rows, &q, &page, &got)
		if live != page.Live || live > q.MaxRows {
			t.Fatalf("%d rows are live, counted %d, at most %d", live, page.Live, q.MaxRows)
		}
		limited := live == q.MaxRows || len(page.Rows) >= q.MaxBytes || q.MaxLooked > 0 && page.Looked >= q.MaxLooked
		if more = page.More; more && (last == nil || !limited) {
			t.Fatalf("there is more after %x, though no limit was reached: %+v", last, page)
		}
		if q.Reverse {
			q.End = last
		} else if more {
			q.Start = append(last, 0)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// checkDigest asks for the digest of a slice, which must be that of its rows.
func checkDigest(t *rapid.T, e *Engine, q SliceRequest, rows *Slice) {
	answer := wire.ReadAnswer{Head: rows.Head, Rows: rows.Rows, More: rows.More}
	want, err := answer.DigestAt(q.Now)
	if err != nil {
		t.Fatal(err)
	}
	var page Slice
	q.Digest = &record.Digester{Now: q.Now}
	if err := e.Slice(t.Context(), &q, &page); err != nil {
		t.Fatal(err)
	}
	if q.Digest.Sum() != want || page.Bytes != len(rows.Rows) || page.Live != rows.Live || page.More != rows.More || len(page.Rows) > 0 {
		t.Fatalf("the digest is not that of the rows: %+v, %+v", page, rows)
	}
}

// entriesOf adds a page's rows to all, and returns the last suffix and how many rows
// are live. Only the last entry may be of a row that is hidden, and then it is empty.
func entriesOf(t *rapid.T, rows []found, q *SliceRequest, page *Slice, all *[]string) (last []byte, live int) {
	for rest := page.Rows; len(rest) > 0; {
		suffix, fragment, tail, err := record.NextEntry(rest)
		if err != nil {
			t.Fatal(err)
		}
		last, rest = slices.Clone(suffix), tail
		at := slices.IndexFunc(rows, func(r found) bool { return bytes.Equal(r.partition, q.Partition) && bytes.Equal(r.suffix, suffix) })
		switch {
		case at < 0:
			t.Fatalf("nobody wrote row %x", suffix)
		case rows[at].live:
			live++
		case rows[at].hidden && len(rest) == 0 && page.More && bytes.Equal(fragment, emptyRow):
			continue
		}
		*all = append(*all, fmt.Sprintf("%x %x %t", suffix, fragment, rows[at].live))
	}
	return last, live
}

// TestExcise removes whole windows, in memtables and files, and nothing else;
// the set of windows survives a restart.
func TestExcise(t *testing.T) {
	e := openTest(t)
	shape := record.Shape{Table: 9, Window: time.Hour, Clustering: []record.Component{{Type: types.Timestamp}}}
	write := func(hour int) {
		suffix, err := shape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(modelEpoch+hour*3600)*1000))
		if err != nil {
			t.Fatal(err)
		}
		key, err := shape.AppendRowKey(nil, token.Of([]byte("p")), []byte("p"), suffix)
		if err != nil {
			t.Fatal(err)
		}
		row := record.Row{Liveness: record.Liveness{Timestamp: 1}}
		put(t, e, key, row.Append(nil))
	}
	for hour := range 4 {
		write(hour)
		if hour == 1 {
			if err := e.rows.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	all := e.Windows(9)
	if len(all) != 4 {
		t.Fatalf("windows %v", all)
	}
	if err := e.Between(t.Context(), 0, func() error { return e.Excise(9, all[3]) }); err != nil {
		t.Fatal(err)
	}
	if left := e.Windows(9); !slices.Equal(left, all[3:]) {
		t.Errorf("windows left: %v", left)
	}
	fresh, err := findWindows(e.rows)
	if err != nil {
		t.Fatal(err)
	}
	if left := fresh.between(9, 0, 1<<32-1, 0); !slices.Equal(left, all[3:]) {
		t.Errorf("windows found on disk: %v", left)
	}
	q := SliceRequest{Shape: &shape, Token: token.Of([]byte("p")), Partition: []byte("p"), MaxRows: 10, MaxBytes: 1 << 20, Now: modelEpoch}
	var got Slice
	if err := e.Slice(t.Context(), &q, &got); err != nil || got.Count != 1 {
		t.Errorf("%d rows left, %v", got.Count, err)
	}
}

func TestUndecodableRowsAreNotServed(t *testing.T) {
	e := openTest(t)
	shape := record.Shape{Table: 9, Clustering: []record.Component{{Type: types.Int}}}
	key := rowKey(t, &shape, []byte("p"), 1)
	put(t, e, key, []byte{77, 1, 2})
	q := SliceRequest{Shape: &shape, Token: token.Of([]byte("p")), Partition: []byte("p"), MaxRows: 10, MaxBytes: 1 << 20}
	if err := e.Slice(t.Context(), &q, &Slice{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("one operand: %v", err)
	}
	row := record.Row{Liveness: record.Liveness{Timestamp: 1}}
	put(t, e, key, row.Append(nil))
	if err := e.Slice(t.Context(), &q, &Slice{}); !errors.Is(err, ErrCorrupt) || !errors.Is(err, record.ErrPoison) {
		t.Errorf("poison: %v", err)
	}
	if err := corrupted("op", fmt.Errorf("deep: %w", pebble.ErrCorruption)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Pebble's corruption: %v", err)
	}
}
