package node

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestRestoredCountersCountOnce: a batch of the backup is written twice, one increment reaches the
// empty table that is displaced, and another the restored one before the first is copied to it.
func TestRestoredCountersCountOnce(test *testing.T) {
	t := newRestoreTest(test)
	const column = 3
	at := time.Now()
	amount := func(n int64) *rowchunk.Record {
		r := testRecord("p", at, column)
		r.Cells[0].Value = types.FromInt64(types.Counter, n)
		return r
	}
	increment := func(n int64) {
		w, err := t.node.coordinator.NewWrite(t.Context(), coordinator.WriteOptions{})
		t.must(err)
		defer w.Release()
		table := w.View().TableNamed(schema.BuiltinKeyspace, "t")
		row, err := rowchunk.NewConverter(table.Table).ToRow(amount(n), 0)
		t.must(err)
		key, err := table.Shape.AppendRowKey(nil, token.Of(row.Partition), row.Partition, row.Suffix)
		t.must(err)
		fragment := record.Row{Cells: []record.Cell{{Column: column, Timestamp: int64(w.Timestamp()), Value: types.FromInt64(types.Counter, n)}}}
		_, err = w.Add(table, token.Of(row.Partition), key, fragment.Append(nil))
		t.must(err)
		t.must(t.node.coordinator.CommitCounters(t.Context(), w))
	}
	empty, req := t.request("empty", "t", column), t.request("b", "t", column)
	empty.Tables[0].Definition.Columns[2].Type = types.Counter
	req.Tables[0].Definition.Columns[2].Type = types.Counter
	displaced := t.fill(empty)
	_, err := t.service.Finish(t.Context(), empty)
	t.must(err)

	id := t.fill(req, amount(1))
	t.fill(req, amount(1))
	label := t.node.View().Table(id).Offline.Label
	increment(10)
	_, err = t.node.catalog.Define(t.Context(), func(s schema.Schema) (schema.Schema, error) {
		s, err := schema.BringOnline(id, schema.Naming{Replaces: displaced, Undo: t.service.Undo(t.Context())})(s)
		if err != nil {
			return s, err
		}
		return schema.SetRestored(id, schema.Restored{Label: label, Replaced: displaced, Pending: true, Merge: true})(s)
	})
	t.must(err)
	increment(100)
	_, err = t.service.Finish(t.Context(), req)
	t.must(err)

	page, err := t.node.coordinator.Scan(t.Context(), &coordinator.ScanRequest{Table: t.node.View().Table(id), First: token.Min, Last: token.Max})
	t.must(err)
	if sum := types.Int64(page.Partitions[0].Rows[0].Row.Value(column, types.Counter)); sum != 111 {
		t.Errorf("the counter is %d, want 111", sum)
	}
}
