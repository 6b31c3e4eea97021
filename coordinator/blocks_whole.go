package coordinator

import (
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// A reader must see all of a mutation or none. A replica may store one block whole and decode another, and its
// reads do not see blocks and rows at the same moment. But one block is one key, or else rows like any others.
// So a mutation travels as exactly one block, or as rows.

// mutationSize is how much a write has for one partition.
type mutationSize struct{ rows, bytes int }

// mutationSizes returns nil if the write has no row in a time window, and so can have no block.
func (w *Write) mutationSizes() (sizes map[partition]mutationSize) {
	windowed := false
	for i := 0; i < len(w.rows) && !windowed; i++ {
		space, _ := record.KeySpace(rowRef{w, int32(i)}.key())
		windowed = space == record.SpaceWindows
	}
	if !windowed {
		return nil
	}
	sizes = map[partition]mutationSize{}
	for i := range w.rows {
		r := &w.rows[i]
		size := sizes[r.partition()]
		sizes[r.partition()] = mutationSize{size.rows + 1, size.bytes + r.end - r.start}
	}
	return sizes
}

// acceptsMutations spares the builder a write whose blocks would all be dropped.
func (p *packer) acceptsMutations(w *Write) bool {
	// Conditional writes and replays of the batch log are strict, and a logged batch counts as retried. Their
	// rows may be written again by other nodes.
	if w.terms.strict || w.terms.retried {
		return false
	}
	for _, size := range w.mutationSizes() {
		if p.env.Blocks.IsOne(size.rows, size.bytes) {
			return true
		}
	}
	return false
}

// keepWholeBlocks turns each block back into rows that is not exactly one mutation.
func (d *delivery) keepWholeBlocks() {
	built := d.blocks.Blocks
	var kept []wire.Block
	for next, offset := 0, 0; len(built) > 0; next++ {
		if block := built[0]; block.Offset == offset {
			if isMutation(d.order[next : next+block.Rows]) {
				kept = append(kept, block)
			}
			built = built[1:]
		}
		r := d.order[next].at()
		offset += r.end - r.start
	}
	if len(kept) < len(d.blocks.Blocks) {
		d.blocks = queueOf(kept, d.entries)
	}
}

// isMutation reports whether rows of one partition are all that one write has for it.
func isMutation(rows []rowRef) bool {
	w, own := rows[0].w, rows[0].at().partition()
	for _, p := range rows {
		if p.w != w {
			return false
		}
	}
	count := 0
	for i := range w.rows {
		if w.rows[i].partition() == own {
			count++
		}
	}
	return count == len(rows)
}

// queueOf returns some blocks with the entries that none of them has.
func queueOf(blocks []wire.Block, entries []byte) blockQueue {
	if len(blocks) == 0 {
		return blockQueue{}
	}
	q, done := blockQueue{Blocks: blocks}, 0
	for _, block := range blocks {
		q.Rows = append(q.Rows, entries[done:block.Offset]...)
		done = block.Offset + block.EntriesSize
	}
	q.Rows = append(q.Rows, entries[done:]...)
	return q
}
