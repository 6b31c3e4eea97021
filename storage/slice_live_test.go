package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// sealStream seals events of a request's partition, and returns their window.
func sealStream(t *testing.T, e *Engine, q *SliceRequest) (window uint32) {
	stage(t, e, func(b *Batch) {
		for n := range 600 {
			id := event.FirstID(time.Now().Add(time.Duration(n) * time.Second))
			suffix, err := q.Shape.AppendSuffix(nil, id[:])
			succeed(t, err)
			key, err := q.Shape.AppendRowKey(nil, q.Token, q.Partition, suffix)
			succeed(t, err)
			parsed, err := record.ParseKey(key)
			succeed(t, err)
			window = parsed.Window
			row := record.Row{Liveness: record.Live(1, 0, 0), Cells: []record.Cell{{Column: runs.DataColumn, Timestamp: 1, Value: sealedText(n)}}}
			b.Merge(key, row.Append(nil))
		}
	})
	awaitIdle(t, e)
	return window
}

// Until a replica removes the rows that a head hides, their synopses describe them as live.
func TestDeletedStreamIsNotProvenLive(t *testing.T) {
	deletion := record.Deletion{Timestamp: 2, Seconds: 1}
	for name, c := range map[string]struct {
		head  record.Head
		scope record.TombstoneScope
	}{
		"a partition tombstone":      {record.Head{Deletion: deletion}, record.AllTombstones},
		"a range tombstone":          {record.Head{Ranges: []record.RangeTombstone{{Deletion: deletion}}}, record.AllTombstones},
		"an indexed range tombstone": {record.Head{Ranges: []record.RangeTombstone{{Deletion: deletion}}}, record.TombstonesInSlice},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := mustOpen(t, testConfig(), vfs.NewMem())
			defer e.Close()
			succeed(t, e.Format.KeepSynopses([]uint32{searchedShape.Table}))
			succeed(t, e.Format.LogRows())
			stream := []byte("orders")
			q := &SliceRequest{Shape: &searchedShape, Token: token.Of(stream), Partition: stream, Tombstones: c.scope}
			window := sealStream(t, e, q)
			proven := func() bool {
				reader, err := e.Slices()
				succeed(t, err)
				defer reader.Close()
				return reader.ProvesLive(t.Context(), q, window)
			}
			if !proven() {
				t.Fatal("no synopsis proves a live row: the test shows nothing")
			}
			stage(t, e, func(b *Batch) { b.Merge(q.Shape.AppendHeadKey(nil, q.Token, stream), c.head.Append(nil)) })
			if proven() {
				t.Errorf("the stream is proven live under %s", name)
			}
		})
	}
}
