package storage

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestChangesShowTheEarliestVersion: the walk skips the run that has the event, since that is older than the slice.
func TestChangesShowTheEarliestVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		defer e.Close()
		setFormat(t, e, formatExtended)
		const dataColumn = 4
		stream := []byte("s")
		suffix, _ := hourlyShape.AppendSuffix(nil, make([]byte, 8))
		key, _ := hourlyShape.AppendRowKey(nil, token.Of(stream), stream, suffix)
		appendAt := func(timestamp int64, data string) {
			live := record.Live(timestamp, 0, 0)
			row := record.Row{Liveness: live, Cells: []record.Cell{
				record.PlaceCell(nil, timestamp, live), {Column: dataColumn, Timestamp: timestamp, Value: []byte(data)}, record.RestrictedCell(timestamp),
			}}
			stage(t, e, func(b *Batch) { b.Merge(key, row.Append(nil)) })
		}
		appendAt(10, "original")
		stage(t, e, func(b *Batch) { // enough for a seal
			for n := range 2000 {
				other := fmt.Appendf(nil, "stream-%d", n)
				key, _ := hourlyShape.AppendRowKey(nil, token.Of(other), other, suffix)
				b.Merge(key, (&record.Row{Liveness: record.Live(10, 0, 0)}).Append(nil))
			}
		})
		awaitIdle(t, e)
		appendAt(20, "forged")

		var got []string
		var version int64
		_, err := e.Changes(t.Context(), &ChangesRequest{
			Shape: &hourlyShape, Ranges: token.AllRanges(), After: 15, To: 25, Appended: true, MaxRows: 100, MaxBytes: 1 << 20, MaxLooked: 1 << 20,
			HasHeads:   func(token.RangeID) bool { return false },
			Restricted: func(timestamp int64) { version = timestamp },
			Take: func(_, fragment []byte, _ int64) {
				var row record.Row
				succeed(t, record.DecodeRow(fragment, &row))
				got = append(got, string(row.Cell(dataColumn).Value))
			},
		})
		succeed(t, err)
		if !slices.Equal(got, []string{"original"}) || version != 10 {
			t.Errorf("the slice has %q, as the version %d", got, version)
		}
	})
}
