package protocol

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// A node may read a cell from a replica before it hears of the ALTER TABLE that added its column.
func TestChunksWithoutANewColumnAreNotKept(t *testing.T) {
	current := kit.Rows.Table
	stale := current
	stale.Columns = current.Columns[:2]
	stale.NextColumn = kit.Column

	read := func(table *schema.Table, previous ...segment.Layer) Stored {
		t.Helper()
		b := segment.NewBuilder(segment.Options{Table: table.ID, Size: segment.DefaultSize, Previous: previous})
		partition := []byte("p")
		b.Add(segment.AppendRowKey(nil, token.Of(partition), partition, kit.Rows.Suffix(1)), kit.Fragment(1, "value"), 1)
		parts, end := b.Finish(nil)
		response, err := NewResponse(table, parts, end)
		if err != nil {
			t.Fatal(err)
		}
		return response.Layers[0]
	}
	first := read(&stale)
	second := read(&current, first.Layer)
	if second.Kept >= 0 {
		t.Error("the next backup keeps a chunk that lacks a cell")
	}
	if third := read(&current, second.Layer); third.Kept < 0 {
		t.Error("a whole chunk is not kept")
	}
}
