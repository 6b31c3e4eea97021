package kit

import (
	"encoding/binary"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// Table is a table with a partition column, a clustering column and a text, which is Column.
type Table struct{ schema.Table }

// Column is the column of a Table that rows have cells of.
const Column uint16 = 3

// The tables. Rows are clustered by a number, Days by a day, each of which has a window.
var (
	Rows = table(3, "rows", types.Int, 0)
	Days = table(4, "days", types.Timestamp, 24*time.Hour)
)

func table(id uint32, name string, clustering *types.Type, window time.Duration) Table {
	return Table{schema.Table{
		ID: id, Keyspace: schema.BuiltinKeyspace, Name: name, Window: schema.Seconds(window), Retention: schema.Seconds(window), NextColumn: Column + 1,
		Columns: []schema.Column{
			{ID: 1, Name: "p", Type: types.Text, Role: schema.Partition},
			{ID: 2, Name: "c", Type: clustering, Role: schema.Clustering},
			{ID: Column, Name: "v", Type: types.Text, Role: schema.Regular},
		},
	}}
}

// Day is the start of a day of January 2020, or of those that follow.
func Day(n int) time.Time { return time.Date(2020, 1, n, 0, 0, 0, 0, time.UTC) }

// Suffix is what a row's key ends with, by the number that the row has in its partition or by
// its Day.
func (t Table) Suffix(number int) []byte {
	value := binary.BigEndian.AppendUint32(nil, uint32(number))
	if t.Window > 0 {
		value = binary.BigEndian.AppendUint64(nil, uint64(Day(number).UnixMilli()))
	}
	shape := t.Shape()
	suffix, err := shape.AppendSuffix(nil, value)
	if err != nil {
		panic(err)
	}
	return suffix
}

// Key is the key of a row.
func (t Table) Key(partition string, number int) []byte {
	shape := t.Shape()
	key, err := shape.AppendRowKey(nil, token.Of([]byte(partition)), []byte(partition), t.Suffix(number))
	if err != nil {
		panic(err)
	}
	return key
}

// HeadKey is the key of a partition's head.
func (t Table) HeadKey(partition string) []byte {
	shape := t.Shape()
	return shape.AppendHeadKey(nil, token.Of([]byte(partition)), []byte(partition))
}

// Entry is a write to one row, as groups have them.
func (t Table) Entry(partition string, number int, timestamp int64, text string) []byte {
	return record.AppendEntry(nil, t.Key(partition, number), Fragment(timestamp, text))
}

// HeadEntry is a write to a partition's head.
func (t Table) HeadEntry(partition string, h record.Head) []byte {
	return record.AppendEntry(nil, t.HeadKey(partition), h.Append(nil))
}

// Fragment is what such a write says of its row.
func Fragment(timestamp int64, text string) []byte {
	r := record.Row{
		Liveness: record.Liveness{Timestamp: timestamp},
		Cells:    []record.Cell{{Column: Column, Timestamp: timestamp, Value: []byte(text)}},
	}
	return r.Append(nil)
}
