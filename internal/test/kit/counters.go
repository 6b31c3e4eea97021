package kit

import (
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Amount is a row that asks to add to the counter in Column. Replicas and coordinators do not
// look at a column's type, so it fits any Table.
func Amount(timestamp, amount int64) record.Row {
	return record.Row{Cells: []record.Cell{{Column: Column, Timestamp: timestamp, Value: types.FromInt64(types.Counter, amount)}}}
}

// AmountEntry is an increment of one row, as groups have them.
func (t Table) AmountEntry(partition string, number int, timestamp, amount int64) []byte {
	row := Amount(timestamp, amount)
	return record.AppendEntry(nil, t.Key(partition, number), row.Append(nil))
}
