package target

import (
	"time"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// spanOf returns the clustering keys of some windows. Both of its ends lie inside them, so that a
// scan does not visit their neighbours.
func spanOf(w protocol.Windows, shape *record.Shape) record.Span {
	column := shape.Clustering[0]
	key := func(at time.Time, timeUUID func(millis int64) []byte) []byte {
		value := types.FromInt64(types.Timestamp, at.UnixMilli())
		if column.Type.Kind == types.KindTimeUUID {
			value = timeUUID(at.UnixMilli())
		}
		return column.Type.AppendKey(nil, value, column.Desc)
	}
	var first, last []byte
	if w.First != 0 {
		first = key(shape.WindowStart(w.First), types.MinTimeUUID)
	}
	if w.Last != protocol.LastWindow {
		last = key(shape.WindowEnd(w.Last).Add(-time.Millisecond), types.MaxTimeUUID)
	}
	if column.Desc {
		first, last = last, first
	}
	var span record.Span
	if first != nil {
		span.Start = record.AppendBoundBelow(first)
	}
	if last != nil {
		span.End = record.AppendBoundAbove(last)
	}
	return span
}
