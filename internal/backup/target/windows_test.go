package target

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// TestWindowsSpan: a row near the end of a window is in a span exactly if its window is.
func TestWindowsSpan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		column := record.Component{Type: rapid.SampledFrom([]*types.Type{types.Timestamp, types.TimeUUID}).Draw(t, "type"), Desc: rapid.Bool().Draw(t, "desc")}
		shape := &record.Shape{Window: time.Hour, Clustering: []record.Component{column, {Type: types.Text}}[:rapid.IntRange(1, 2).Draw(t, "columns")]}
		middle, _ := shape.WindowAt(time.Unix(1_700_000_000, 0))
		millis := shape.WindowStart(middle+rapid.Uint32Range(0, 1).Draw(t, "border")).UnixMilli() - rapid.Int64Range(0, 1).Draw(t, "before")
		value := types.FromInt64(types.Timestamp, millis)
		if column.Type == types.TimeUUID {
			value = rapid.SampledFrom([][]byte{types.MinTimeUUID(millis), types.MaxTimeUUID(millis)}).Draw(t, "tick")
			binary.BigEndian.PutUint64(value[8:], rapid.SampledFrom([]uint64{0, 0x8080808080808080, 0x7f7f7f7f7f7f7f7f, 1<<64 - 1}).Draw(t, "node"))
		}
		suffix, err := shape.AppendSuffix(nil, [][]byte{value, []byte("x")}[:len(shape.Clustering)]...)
		if err != nil {
			t.Fatal(err)
		}
		window, _ := shape.WindowOf(suffix)
		for _, w := range []protocol.Windows{{Last: middle - 1}, {First: middle, Last: middle}, {First: middle + 1, Last: protocol.LastWindow}, {Last: protocol.LastWindow}} {
			span := spanOf(w, shape)
			inside := bytes.Compare(span.Start, suffix) <= 0 && (span.End == nil || bytes.Compare(suffix, span.End) < 0)
			if inside != (w.First <= window && window <= w.Last) {
				t.Fatalf("a row of window %d is inside %v: %t", window, w, inside)
			}
			if first, last := shape.WindowBounds(span.Start, span.End); first != w.First || last != w.Last {
				t.Fatalf("a scan of %v visits the windows %d to %d", w, first, last)
			}
		}
	})
}
