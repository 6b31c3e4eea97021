package rowchunk

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/shard"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func TestCountersAreStoredAsSums(t *testing.T) {
	c := NewConverter(&schema.Table{Columns: []schema.Column{
		{ID: 1, Name: "k", Type: types.Text, Role: schema.Partition},
		{ID: 2, Name: "a", Type: types.Counter, Role: schema.Regular},
		{ID: 3, Name: "b", Type: types.Counter, Role: schema.Regular},
	}})
	cell := func(column uint16, id string, updated, total int64) record.Cell {
		return record.Cell{Column: column, Path: []byte(id), Timestamp: 1, Value: shard.Shard{Updated: updated, Total: total}.Append(nil)}
	}
	row := &Row{Partition: []byte("k"), Row: record.Row{Cells: []record.Cell{cell(2, "replica1", 9, 5), cell(2, "replica2", 7, -2), cell(3, "replica1", 4, 0)}}}
	want := []Cell{
		{Column: 2, Stamp: Stamp{Timestamp: 9}, Value: types.FromInt64(types.Counter, 3)},
		{Column: 3, Stamp: Stamp{Timestamp: 4}, Value: types.FromInt64(types.Counter, 0)},
	}
	for _, of := range []string{"the original", "the restored row, written twice"} {
		r, err := c.ToRecord(row)
		if err != nil || fmt.Sprint(r.Cells) != fmt.Sprint(want) {
			t.Fatalf("%s: %v, %v", of, r, err)
		}
		restored := &Row{Partition: []byte("k")}
		for range 2 {
			written, err := c.ToRow(r, 0)
			if err != nil {
				t.Fatal(err)
			}
			record.MergeRow(&restored.Row, &record.Row{Cells: slices.Clone(written.Cells)})
		}
		row = restored
	}
	for _, bad := range []Cell{
		{Column: 2},
		{Column: 2, Value: want[0].Value, Element: []byte{1}},
		{Column: 2, Value: want[0].Value, Stamp: Stamp{TTL: 1, Expiry: 5}},
		{Column: 2, Value: want[0].Value, Stamp: Stamp{Timestamp: -1}},
	} {
		if _, err := c.ToRow(&Record{Partition: [][]byte{{'k'}}, Cells: []Cell{bad}}, 0); err == nil {
			t.Errorf("%v is accepted", bad)
		}
	}
}
