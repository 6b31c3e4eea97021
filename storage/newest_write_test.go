package storage

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestNewestWrite compares the search with a list of all writes, while rows are buffered, sealed and read after a restart.
func TestNewestWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, draw := vfs.NewMem(), rand.New(rand.NewPCG(1, 2))
		e := mustOpen(t, testConfig(), fs)
		defer func() { e.Close() }()
		logRows(t, e)
		streams := [][]byte{[]byte("a"), []byte("a/1"), []byte("a/2"), []byte("b")}
		var written []NewestWrite
		now := time.Now().UnixMicro()
		check := func() {
			t.Helper()
			for range 30 {
				q := NewestRequest{Shape: &hourlyShape, After: now + 1e9 - draw.Int64N(1<<draw.IntN(30))}
				if name := streams[draw.IntN(len(streams))]; draw.IntN(2) == 0 {
					q.Partition = name
				} else {
					q.Prefix = name
				}
				var want NewestWrite
				for _, w := range written {
					selected := bytes.HasPrefix(w.Partition, q.Prefix) && (q.Partition == nil || bytes.Equal(w.Partition, q.Partition))
					if selected && w.Timestamp > max(q.After, want.Timestamp) {
						want = w
					}
				}
				if got, err := q.Run(t.Context(), e); err != nil || got.Timestamp != want.Timestamp || !bytes.Equal(got.Partition, want.Partition) {
					t.Fatalf("%+v: got %+v, %v, want %+v", q, got, err, want)
				}
			}
		}
		for range 3 {
			stage(t, e, func(b *Batch) {
				for range 1000 {
					w := NewestWrite{Timestamp: now + draw.Int64N(1e9), Partition: streams[draw.IntN(len(streams))]}
					suffix, _ := hourlyShape.AppendSuffix(nil, binary.BigEndian.AppendUint64(nil, uint64(len(written))*3000))
					key, _ := hourlyShape.AppendRowKey(nil, token.Of(w.Partition), w.Partition, suffix)
					row := record.Row{Liveness: record.Liveness{Timestamp: w.Timestamp}}
					b.Merge(key, row.Append(nil))
					written = append(written, w)
				}
			})
			check()
			awaitIdle(t, e)
			check()
			succeed(t, e.Close())
			e = mustOpen(t, testConfig(), fs)
			logRows(t, e)
			check()
		}
	})
}
