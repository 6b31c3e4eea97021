package antientropy

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

const blockRows = 100

// applyBlock stores the numbered block of a partition's events, as its coordinator would.
func (n *node) applyBlock(t *testing.T, partition string, number int) {
	t.Helper()
	var entries []byte
	for row := number * blockRows; row < (number+1)*blockRows; row++ {
		entries = record.AppendEntry(entries, eventKey(t, partition, row), kit.Fragment(10, fmt.Sprint("event ", row)))
	}
	built := new(storage.BlockBuilder).Build(entries, func(uint32) storage.BlockUse { return storage.EventBlocks })
	if len(built.Blocks) != 1 || len(built.Rows) > 0 {
		t.Fatalf("the rows make %d blocks", len(built.Blocks))
	}
	done := make(verdicts, 1)
	n.Apply(kit.Node(1), wire.Group{
		Version: n.View().Version.Number, Born: hlc.FromTime(time.Now()), Count: blockRows,
		Blocks: [][]byte{bytes.Clone(built.Blocks[0].Encoded)}, PackedBytes: len(entries),
	}, time.Time{}, done, 0)
	if v := <-done; v.Code != wire.OK {
		t.Fatalf("apply: %v", v.Err())
	}
}

// The source's blocks are only in its log when it lists its runs. Both nodes get further blocks during the copy.
func TestHeadStartCopiesTheOpenRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		for _, name := range j.partitions[:2] {
			j.source.applyBlock(t, name, 0)
		}
		var written atomic.Bool // several requests for packs are in flight
		j.onPacks(func() {
			if !written.Swap(true) {
				j.source.applyBlock(t, j.partitions[0], 1)
				j.gains.applyBlock(t, j.partitions[0], 1)
			}
		})
		j.complete(t)
		if packed := j.gains.counter(j.gains.ae.metrics.packRowsReceived); packed != joiningRows+2*blockRows || j.rows != 0 {
			t.Errorf("%d rows came in packs, and %d as rows", packed, j.rows)
		}
	})
}

// A block that the new replica has missed lies in a run that began after the list.
func TestSessionsBringTheBlocksThatFollowTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJoining(t)
		j.source.applyBlock(t, j.partitions[0], 0)
		var written atomic.Bool // several requests for packs are in flight
		j.onPacks(func() {
			if !written.Swap(true) {
				j.source.applyBlock(t, j.partitions[0], 1)
			}
		})
		j.complete(t)
		if j.rows != blockRows {
			t.Errorf("%d rows came as rows, want one block's", j.rows)
		}
	})
}
