package coordinator

import (
	"maps"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// A reader must see all of a mutation or none. A replica may store one block whole and decode another, and its
// reads do not see blocks and rows at the same moment. But one block is one key, or else rows like any others.
// So a mutation travels as exactly one block, or as rows.

// mutationSize is how much a write has for one partition.
type mutationSize struct{ rows, bytes int }

// packableMutations returns the mutations of a write that will probably be exactly one block, and their sizes.
func (p *packer) packableMutations(w *Write) map[partition]mutationSize {
	// Conditional writes and replays of the batch log are strict, and a logged batch counts as retried. Their
	// rows may be written again by other nodes.
	if w.terms.strict || w.terms.retried || !w.hasWindowedRow() {
		return nil
	}
	sizes := map[partition]mutationSize{}
	for i := range w.rows {
		r := &w.rows[i]
		size := sizes[r.partition()]
		sizes[r.partition()] = mutationSize{size.rows + 1, size.bytes + r.end - r.start}
	}
	maps.DeleteFunc(sizes, func(_ partition, size mutationSize) bool { return !p.env.Blocks.IsOne(size.rows, size.bytes) })
	return sizes
}

func (w *Write) hasWindowedRow() bool {
	for i := range w.rows {
		if space, _ := record.KeySpace(rowRef{w, int32(i)}.key()); space == record.SpaceWindows {
			return true
		}
	}
	return false
}

// buildMutations is packer.build for a delivery of mutations.
func (d *delivery) buildMutations() blockQueue {
	packer := &d.c.packer
	packable := map[*Write]map[partition]mutationSize{}
	for _, w := range d.writes {
		if packer.accepts(w) {
			packable[w] = packer.packableMutations(w)
		}
	}
	var blocks []wire.Block
	for rest, offset := d.order, 0; len(rest) > 0; {
		size := leadingMutation(rest)
		// Otherwise the mutation has further rows elsewhere in the order, or another write has rows among them.
		if size == packable[rest[0].w][rest[0].at().partition()] {
			built := packer.build(d.terms.view, d.entries[offset:offset+size.bytes]).Blocks
			if len(built) == 1 && built[0].Rows == size.rows {
				built[0].Offset = offset
				blocks = append(blocks, built[0])
			}
		}
		rest, offset = rest[size.rows:], offset+size.bytes
	}
	return queueOf(blocks, d.entries)
}

// leadingMutation measures the first rows, as far as they are of one write and partition.
func leadingMutation(rows []rowRef) (size mutationSize) {
	for _, p := range rows {
		r := p.at()
		if p.w != rows[0].w || r.partition() != rows[0].at().partition() {
			break
		}
		size.rows++
		size.bytes += r.end - r.start
	}
	return size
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
