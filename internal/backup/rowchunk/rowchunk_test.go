package rowchunk

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func genStamp(t *rapid.T) Stamp {
	s := Stamp{Timestamp: rapid.Int64().Draw(t, "timestamp")}
	if rapid.Bool().Draw(t, "expires") {
		s.TTL = rapid.Uint32Min(1).Draw(t, "ttl")
		s.Expiry = rapid.Int64().Draw(t, "expiry")
	}
	return s
}

func genRecord(t *rapid.T) Record {
	value := rapid.SliceOfN(rapid.ByteMax(1), 0, 2) // few, so that partitions repeat
	r := Record{Partition: rapid.SliceOfN(value, 1, 2).Draw(t, "partition"), Static: rapid.Bool().Draw(t, "static")}
	if !r.Static {
		r.Clustering = rapid.SliceOfN(value, 0, 3).Draw(t, "clustering")
	}
	shared := genStamp(t)
	r.HasMarker = rapid.Bool().Draw(t, "marker")
	if r.HasMarker {
		r.Marker = shared
	}
	for range rapid.IntRange(0, 4).Draw(t, "cells") {
		c := Cell{Column: rapid.Uint16().Draw(t, "column"), Stamp: shared}
		if rapid.Bool().Draw(t, "own stamp") {
			c.Stamp = genStamp(t)
		}
		if c.Column == IngestColumn {
			c.Ingested = rapid.Int64().Draw(t, "ingested")
		} else {
			c.Value = value.Draw(t, "value")
			if rapid.Bool().Draw(t, "has element") {
				c.Element = append([]byte{}, value.Draw(t, "element")...)
			}
		}
		r.Cells = append(r.Cells, c)
	}
	return r
}

// show tells an empty element from none, and ignores that difference elsewhere.
func show(r *Record) string {
	s := fmt.Sprint(*r)
	for _, c := range r.Cells {
		s += fmt.Sprint(" ", c.Element == nil)
	}
	return s
}

func TestChunksKeepRecords(t *testing.T) {
	var e Encoder
	var d Decoder
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOfN(rapid.Custom(genRecord), 1, 8).Draw(t, "records")
		for i := range records {
			e.Add(&records[i])
		}
		chunk, err := e.Finish(nil)
		if err := errors.Join(err, d.Reset(chunk)); err != nil {
			t.Fatal(err)
		}
		for i := range records {
			if !d.Next() || show(d.Record()) != show(&records[i]) {
				t.Fatalf("record %d is %s (%v), want %s", i, show(d.Record()), d.Err(), show(&records[i]))
			}
		}
		if d.Next() || d.Err() != nil {
			t.Fatalf("no clean end: %v", d.Err())
		}
	})
}

func TestCutRecordsAreRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var e Encoder
		r := genRecord(t)
		e.Add(&r)
		var d Decoder
		d.ResetRaw(e.Raw()[:rapid.IntRange(1, e.Size()-1).Draw(t, "cut")])
		if d.Next() || !errors.Is(d.Err(), ErrCorrupt) {
			t.Fatalf("got %v, want ErrCorrupt", d.Err())
		}
	})
}

// The bytes are worked out from docs/backup-format.md.
func TestRecordsAreAsSpecified(t *testing.T) {
	first := Stamp{Timestamp: 3_000_000}
	second := Stamp{Timestamp: 3_000_001, TTL: 60, Expiry: 63}
	key := [][]byte{[]byte("a")}
	var e Encoder
	e.Add(&Record{Partition: key, Clustering: [][]byte{{7}}, HasMarker: true, Marker: first, Cells: []Cell{
		{Column: IngestColumn, Stamp: first, Ingested: 2_999_999},
		{Column: 3, Stamp: second, Element: []byte("k"), Value: []byte("v")},
	}})
	e.Add(&Record{Partition: key, Static: true, Cells: []Cell{{Column: 4, Stamp: first}}})
	want := strings.ReplaceAll("04 010161 010107 809bee0200 02 000001 0303 023c78 016b 0176"+"03 0000 01 040000", " ", "")
	if got := hex.EncodeToString(e.Raw()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func testTable() *schema.Table {
	return &schema.Table{Keyspace: "ks", Name: "t", Columns: []schema.Column{
		{ID: 1, Name: "a", Type: types.Text, Role: schema.Partition},
		{ID: 2, Name: "b", Type: types.Int, Role: schema.Partition, Position: 1},
		{ID: 3, Name: "c", Type: types.Text, Role: schema.Clustering, Desc: true},
		{ID: 4, Name: "static", Type: types.Text, Role: schema.Static},
		{ID: 5, Name: "int", Type: types.Int, Role: schema.Regular},
		{ID: 6, Name: "set", Type: types.SetOf(types.Text), Role: schema.Regular},
		{ID: 7, Name: "map", Type: types.MapOf(types.Int, types.Text), Role: schema.Regular},
		{ID: 8, Name: "list", Type: types.ListOf(types.Text), Role: schema.Regular},
		{ID: 10, Name: "udt", Type: types.UserType("ks", "u", []string{"x", "y"}, []*types.Type{types.Int, types.Text}), Role: schema.Regular},
	}}
}

func genRow(t *rapid.T) *Row {
	text := func() []byte { return []byte(rapid.StringN(0, 3, -1).Draw(t, "text")) }
	integer := func() []byte { return rapid.SliceOfN(rapid.Byte(), 4, 4).Draw(t, "int") }
	row := &Row{Partition: record.AppendCompositeKey(nil, text(), integer()), Static: rapid.Bool().Draw(t, "static")}
	add := func(column uint16, path, value []byte) {
		s := genStamp(t)
		row.Cells = append(row.Cells, record.Cell{Column: column, Path: path, Value: value, Timestamp: s.Timestamp, TTL: s.TTL, Expiry: max(s.Expiry, 0)})
	}
	if row.Static {
		add(4, nil, text())
		return row
	}
	shape := testTable().Shape()
	row.Suffix, _ = shape.AppendSuffix(nil, text())
	if rapid.Bool().Draw(t, "marker") {
		row.Liveness = record.Live(rapid.Int64().Draw(t, "timestamp"), 0, 0)
	}
	add(record.PlaceColumn, append(integer(), integer()...), nil)
	add(5, nil, integer())
	add(6, record.AppendPath(nil, types.Text, text()), nil)
	add(7, record.AppendPath(nil, types.Int, integer()), text())
	add(8, integer(), text())
	add(10, record.AppendFieldPath(nil, 1), text())
	return row
}

func TestRowsSurviveAChunk(t *testing.T) {
	from, to := NewConverter(testTable()), NewConverter(testTable())
	rapid.Check(t, func(t *rapid.T) {
		want := genRow(t)
		r, err := from.ToRecord(want)
		if err != nil {
			t.Fatal(err)
		}
		var e Encoder
		e.Add(r)
		var d Decoder
		d.ResetRaw(e.Raw())
		d.Next()
		got, err := to.ToRow(d.Record(), math.MinInt64)
		if err != nil {
			t.Fatal(err)
		}
		if got.Static != want.Static || !bytes.Equal(got.Partition, want.Partition) || !bytes.Equal(got.Suffix, want.Suffix) || !bytes.Equal(got.Append(nil), want.Append(nil)) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestExpiredAndDroppedCellsAreLeftOut(t *testing.T) {
	expiring := Stamp{Timestamp: 1, TTL: 5, Expiry: 100}
	r := &Record{Partition: [][]byte{{'a'}, {0, 0, 0, 1}}, Clustering: [][]byte{{'c'}}, HasMarker: true, Marker: expiring, Cells: []Cell{
		{Column: 5, Stamp: expiring, Value: []byte{0, 0, 0, 1}},
		{Column: 9, Stamp: Stamp{Timestamp: 1}, Value: []byte("dropped")},
	}}
	c := NewConverter(testTable())
	row, err := c.ToRow(r, 99)
	if err != nil || len(row.Cells) != 1 || row.Cells[0].Expiry != 100 {
		t.Errorf("before the expiry: %v, %v", row, err)
	}
	row, err = c.ToRow(r, 100)
	if err != nil || row != nil {
		t.Errorf("at the expiry: %v, %v", row, err)
	}
	r.Marker = Stamp{Timestamp: 1}
	row, err = c.ToRow(r, 100)
	if err != nil || row == nil || len(row.Cells) != 0 {
		t.Errorf("in a row that outlives the cell: %v, %v", row, err)
	}
}

func TestRecordsThatDoNotFitTheTableAreRefused(t *testing.T) {
	for name, spoil := range map[string]func(*Record){
		"short partition key":  func(r *Record) { r.Partition = r.Partition[:1] },
		"bad key value":        func(r *Record) { r.Partition[1] = []byte{1} },
		"no clustering":        func(r *Record) { r.Clustering = nil },
		"bad value":            func(r *Record) { r.Cells[0].Value = []byte{1} },
		"cell of a key column": func(r *Record) { r.Cells[0].Column = 2 },
		"static cell in a row": func(r *Record) { r.Cells[0].Column = 4 },
		"set without element":  func(r *Record) { r.Cells[0].Column = 6 },
		"element of a scalar":  func(r *Record) { r.Cells[0].Element = []byte{1} },
		"unknown field":        func(r *Record) { r.Cells[0] = Cell{Column: 10, Element: []byte{0, 2}} },
	} {
		r := &Record{Partition: [][]byte{{'a'}, {0, 0, 0, 1}}, Clustering: [][]byte{{'c'}}, Cells: []Cell{{Column: 5, Value: []byte{0, 0, 0, 1}}}}
		c := NewConverter(testTable())
		if _, err := c.ToRow(r, 0); err != nil {
			t.Fatal(err)
		}
		spoil(r)
		if _, err := c.ToRow(r, 0); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzDecoder(f *testing.F) {
	f.Add([]byte{4, 2, 1, 'a', 4, 0, 0, 0, 1, 1, 1, 'c', 2, 0, 1, 6, 2, 1, 'e', 0})
	f.Fuzz(func(_ *testing.T, raw []byte) {
		var d Decoder
		c := NewConverter(testTable())
		for d.ResetRaw(raw); d.Next(); {
			_, _ = c.ToRow(d.Record(), 0) // it must not panic
		}
	})
}

// TestRandomTextIsCompressed with text that has no repeats, but only 6 bits in each byte.
func TestRandomTextIsCompressed(t *testing.T) {
	noise := make([]byte, 48<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	var e Encoder
	e.Add(&Record{Cells: []Cell{{Column: 1, Value: base64.StdEncoding.AppendEncode(nil, noise)}}})
	if chunk, err := e.Finish(nil); err != nil || len(chunk) > len(noise)*11/10 {
		t.Errorf("%d random bytes in base64 take %d: %v", len(noise), len(chunk), err)
	}
}

func TestAChunkOutlivesTheNext(t *testing.T) {
	chunkOf := func(value string) []byte {
		var e Encoder
		e.Add(&Record{Cells: []Cell{{Column: 1, Value: []byte(value)}}})
		chunk, _ := e.Finish(nil) // it is small
		return chunk
	}
	first := chunkOf("tug")
	chunkOf("cog")
	var d Decoder
	if err := d.Reset(first); err != nil || !d.Next() || string(d.Record().Cells[0].Value) != "tug" {
		t.Errorf("the first chunk has changed: %+v, %v", d.Record(), err)
	}
}

func TestChunksOfAnyNumberOfBlocks(t *testing.T) {
	noise := rand.NewChaCha8([32]byte{})
	for _, size := range []int{1, blockBytes - 1, blockBytes, blockBytes + 1, 2 * blockBytes, TargetBytes + 1, MaxPooledBytes + 1, 300} {
		e := Encoder{raw: make([]byte, size)}
		_, _ = noise.Read(e.raw[:size/2]) // it never fails
		want := bytes.Clone(e.raw)
		chunk, err := e.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		var d Decoder
		if err := d.Reset(chunk); err != nil || !bytes.Equal(d.raw, want) {
			t.Errorf("a chunk of %d bytes comes back with %d: %v", size, len(d.raw), err)
		}
	}
}
