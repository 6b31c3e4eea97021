package protocol

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const testBase = 1_000_000

var testTable = &schema.Table{Columns: []schema.Column{{ID: 1}, {ID: 2}, {ID: 3}}}

func drawStamp(t *rapid.T) rowchunk.Stamp {
	s := rowchunk.Stamp{Timestamp: rapid.Int64Range(0, 3).Draw(t, "timestamp")}
	if rapid.Bool().Draw(t, "expires") {
		s.TTL = 1
		s.Expiry = testBase + rapid.Int64Range(-2, 40).Draw(t, "expiry")
	}
	return s
}

func drawRecords(t *rapid.T) (records []rowchunk.Record) {
	for i := range rapid.IntRange(1, 5).Draw(t, "rows") {
		r := rowchunk.Record{Partition: [][]byte{{byte(i)}}, HasMarker: true, Marker: drawStamp(t)}
		for column := range rapid.Uint16Range(0, 4).Draw(t, "cells") {
			r.Cells = append(r.Cells, rowchunk.Cell{Column: column + 1, Stamp: drawStamp(t), Value: []byte{byte(column)}})
		}
		records = append(records, r)
	}
	return records
}

func checksumOf(records []rowchunk.Record) (sum Checksum) {
	h := NewHasher(testTable, testBase)
	for i := range records {
		h.Add(&sum, &records[i])
	}
	return sum
}

// TestChecksumOutlivesExpiry: what a read returns at any later time matches the backup.
func TestChecksumOutlivesExpiry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := drawRecords(t)
		elapsed := rapid.Int64Range(-1, 40).Draw(t, "elapsed")
		now := testBase + max(elapsed, 0)
		var read []rowchunk.Record
		for _, r := range slices.Backward(records) {
			r.HasMarker = !r.Marker.Expired(now)
			r.Cells = slices.DeleteFunc(slices.Clone(r.Cells), func(c rowchunk.Cell) bool { return c.Expired(now) || testTable.Column(c.Column) == nil })
			read = append(read, r)
		}
		if checksumOf(read).After(elapsed) != checksumOf(records).After(elapsed) {
			t.Fatal("the checksums differ")
		}
	})
}

func TestChecksumFindsChanges(t *testing.T) {
	intact := func() rowchunk.Record {
		return rowchunk.Record{Partition: [][]byte{[]byte("p")}, Clustering: [][]byte{[]byte("c")}, HasMarker: true, Cells: []rowchunk.Cell{
			{Ingested: 5},
			{Column: 1, Element: []byte("e"), Value: make([]byte, 10_000)},
			{Column: 2, Stamp: rowchunk.Stamp{TTL: 100, Expiry: testBase + 100}},
		}}
	}
	want := checksumOf([]rowchunk.Record{intact()}).After(30)
	for name, change := range map[string]func(*rowchunk.Record){
		"partition":   func(r *rowchunk.Record) { r.Partition[0][0]++ },
		"clustering":  func(r *rowchunk.Record) { r.Clustering[0][0]++ },
		"marker":      func(r *rowchunk.Record) { r.HasMarker = false },
		"ingest time": func(r *rowchunk.Record) { r.Cells[0].Ingested++ },
		"column":      func(r *rowchunk.Record) { r.Cells[1].Column = 3 },
		"element":     func(r *rowchunk.Record) { r.Cells[1].Element[0]++ },
		"value":       func(r *rowchunk.Record) { r.Cells[1].Value[9999]++ },
		"timestamp":   func(r *rowchunk.Record) { r.Cells[1].Timestamp++ },
		"expiry":      func(r *rowchunk.Record) { r.Cells[2].Expiry++ },
		"a lost cell": func(r *rowchunk.Record) { r.Cells = r.Cells[:2] },
	} {
		r := intact()
		change(&r)
		if checksumOf([]rowchunk.Record{r}).After(30) == want {
			t.Errorf("a change goes unnoticed: %s", name)
		}
	}
}
