package storage

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// TestReclaim: the files of a table that was deleted go though nothing more is written, and
// those of others stay.
func TestReclaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := mustOpen(t, testConfig(), vfs.NewMem())
		row := record.Row{Cells: []record.Cell{{Column: 1, Timestamp: 1, Value: make([]byte, 4096)}}}
		noise := rand.NewChaCha8([32]byte{1})
		for i := range 600 {
			for _, table := range []uint32{7, 8} {
				_, _ = noise.Read(row.Cells[0].Value) // it never fails
				put(t, e, rowKey(t, &record.Shape{Table: table, Clustering: []record.Component{{Type: types.Int}}}, []byte("p"), i), row.Append(nil))
			}
		}
		if err := e.rows.Flush(); err != nil {
			t.Fatal(err)
		}
		size := func(table uint32) uint64 {
			all := tableSpan(table)
			n, err := e.rows.EstimateDiskUsage(all.Lower, all.Upper)
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		gone, other := size(7), size(8)
		err := e.Rewrite(t.Context(), 0, func(b *Batch) error { b.DeleteTable(7); return nil })
		if err != nil {
			t.Fatal(err)
		}
		if err := e.Reclaim(7); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		t.Logf("%d bytes of the deleted table, now %d; %d of the other, now %d", gone, size(7), other, size(8))
		if gone < reclaimMin || size(7) > gone/10 || size(8) < other/2 {
			t.Error("the space of a deleted table is not free, or that of another is")
		}
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
}
