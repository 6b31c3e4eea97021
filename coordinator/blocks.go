package coordinator

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Many rows of one partition travel as blocks, so that one node compresses, hashes and describes them for all
// replicas (ADR 104). A delivery keeps its plain entries too: hints consist of those.

// BlockBuilder packs the dense partitions among sorted entries: *packing.Builder.
type BlockBuilder interface {
	// Fills reports whether rows of one partition, with so many bytes, are enough for a block.
	Fills(rows, bytes int) bool
	// IsOne reports whether such rows will probably be exactly one block.
	IsOne(rows, bytes int) bool
	Build(view *schema.View, entries []byte) wire.Packing
}

const (
	// packedBytesMax limits the rows of a group that has blocks. Rows that do not compress would otherwise
	// make a bulk request, which the transport sends only as entries.
	packedBytesMax = bulk.Threshold / 2
	// faultLogPause is the least time between two log lines about failed checks. A bug may fail each batch.
	faultLogPause = 10 * time.Second
)

// packer builds the blocks of a coordinator's deliveries.
type packer struct {
	env     *Env
	metrics *metrics
	logged  atomic.Int64 // when the last fault was, in Unix nanoseconds
}

// accepts reports whether a write may have a block.
func (p *packer) accepts(w *Write) bool {
	if len(w.rows) < 2 || p.env.Blocks == nil || !p.env.Blocks.Fills(len(w.rows), len(w.added)) {
		return false
	}
	t := &w.terms
	isCopy := t.restamped || t.oldBorn != 0 // replicas mostly have these keys, and would decode the block
	return !isCopy && (!t.whole || len(p.packableMutations(w)) > 0)
}

// isDense reports whether a write's first partition is enough for a block. Such a write is not coalesced: other
// writes would wait for its compression, and their ids would make its block overlap those of other nodes.
func (p *packer) isDense(w *Write) bool {
	if !p.accepts(w) {
		return false
	}
	rows, bytes := 0, 0
	for i := range w.rows {
		if r := &w.rows[i]; r.token == w.rows[0].token {
			rows++
			bytes += r.end - r.start
		}
	}
	return p.env.Blocks.Fills(rows, bytes)
}

// build divides a delivery's sorted entries into blocks and rows. What fails to become a block remains rows.
func (p *packer) build(view *schema.View, entries []byte) (blocks blockQueue) {
	err := p.env.Panics.Run(panics.Coordinator, func() {
		panics.Recoverable(func() { blocks = blockQueue(p.env.Blocks.Build(view, entries)) })
	})
	if err != nil {
		p.noteFault(err)
	}
	for _, fault := range blocks.Faults {
		p.noteFault(fault)
	}
	return blocks
}

func (p *packer) noteFault(err error) {
	p.metrics.blockFailures.Inc()
	now, last := time.Now().UnixNano(), p.logged.Load()
	if now-last >= int64(faultLogPause) && p.logged.CompareAndSwap(last, now) {
		p.env.Logger.Error("a block failed its check, so its rows were sent unpacked; test this node's memory, and report a bug if that is sound",
			"error", err)
	}
}

// blockQueue has the blocks of a delivery, and the other rows, that no group has taken yet.
// Offsets are those of the delivery's entries. The zero value has no blocks.
type blockQueue wire.Packing

// beginningAt returns the block that begins at an offset, or nil.
func (q *blockQueue) beginningAt(offset int) *wire.Block {
	if i, found := slices.BinarySearchFunc(q.Blocks, offset, func(b wire.Block, at int) int { return b.Offset - at }); found {
		return &q.Blocks[i]
	}
	return nil
}

// take returns the next group, whose entries end at an offset, with blocks in place of so many of its rows.
func (q *blockQueue) take(plain wire.Group, end int) (g wire.Group, packedRows int) {
	if len(q.Blocks) == 0 {
		return plain, 0
	}
	g = plain
	for len(q.Blocks) > 0 && q.Blocks[0].Offset < end {
		g.Blocks = append(g.Blocks, q.Blocks[0].Encoded)
		g.PackedBytes += q.Blocks[0].EntriesSize
		packedRows += q.Blocks[0].Rows
		q.Blocks = q.Blocks[1:]
	}
	rest := len(g.Entries) - g.PackedBytes
	g.Entries, q.Rows = q.Rows[:rest:rest], q.Rows[rest:]
	if len(plain.Entries) > packedBytesMax {
		return plain, 0
	}
	return g, packedRows
}
