package target

import (
	"math"
	"time"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/types"
)

// Windows is a range of time windows, inclusive. A First of 0, or a Last of LastWindow, is open.
type Windows struct {
	First uint32 `json:"first"`
	Last  uint32 `json:"last"`
}

// LastWindow is beyond all windows.
const LastWindow = math.MaxUint32

// span returns the clustering keys of the windows. Both of its ends lie inside them, so that a
// scan does not visit their neighbours.
func (w Windows) span(shape *record.Shape) record.Span {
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
	if w.Last != LastWindow {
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
