package replica

import (
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/storage"
)

// A block is many rows of one partition and window that their coordinator has packed (ADR 104). A replica does
// once for a block what it does for each row, and stores the pack as it is. Whenever that needs the rows, there
// is one fallback: the block is decoded, and its rows are staged like any others. Replicas may decide
// differently, since all sums are of rows.

// fallback is why the rows of a block are staged one by one.
type fallback uint8

const (
	noFallback      fallback = iota
	storageRefuses           // mostly because the block overlaps another one
	tableIndexed             // the index is newer than the coordinator's catalog
	behindWatermark          // each event may need a note
	repeatsHint              // the store has its first row already
	newerStored              // see order.Newer
	fallbacks
)

// fallbackNames are the labels of the metric.
var fallbackNames = [fallbacks]string{
	storageRefuses: "storage", tableIndexed: "index", behindWatermark: "watermark", repeatsHint: "repeat", newerStored: "newer",
}

// plannedBlock is a block of a group. It belongs to its committer's part.
type plannedBlock struct {
	storage.Block
	committer int
	fallback  fallback
	retired   bool   // it lies below the retention floor
	entries   []byte // nil unless it was decoded
}

// planBlocks is plan for the group's blocks.
func (a *apply) planBlocks() wire.Verdict {
	g, packedBytes := &a.group, 0
	for _, encoded := range g.Blocks {
		block, err := storage.ParseBlock(encoded)
		if err != nil {
			return badBlock(a, err)
		}
		table, _ := record.KeyTable(block.First)
		at, _ := record.KeyToken(block.First)
		if _, v := tableOf(a.view, table, at.Range(), g.Version); v.Code != wire.OK {
			return v
		}
		committer, end := a.r.engine.CommitterOf(at.Range()), uint32(len(g.Entries))
		a.assign(committer, span{end, end}) // it needs a part, even without rows
		a.blocks = append(a.blocks, plannedBlock{Block: block, committer: committer})
		packedBytes += block.EntriesSize
	}
	if packedBytes != g.PackedBytes { // the queues would count too little
		return wire.Verdict{Code: wire.Failed, Detail: "the blocks of a mutation batch do not have the size that it states"}
	}
	return wire.Verdict{}
}

// badBlock is the verdict on a group with a block that cannot be read. Its hint has the rows.
func badBlock(a *apply, err error) wire.Verdict {
	a.r.env.Logger.Warn("refused a write with a block that cannot be read", "from", a.from, "error", err)
	return wire.VerdictFor(wire.Failed, err)
}

// eachBlock yields the part's blocks.
func (p *part) eachBlock(yield func(*plannedBlock) bool) {
	for i := range p.a.blocks {
		if block := &p.a.blocks[i]; block.committer == p.committer && !yield(block) {
			return
		}
	}
}

// decode gives the block its entries, unless it has them.
func (block *plannedBlock) decode(guard *panics.Guard) error {
	if block.entries != nil {
		return nil
	}
	return guard.Do(panics.Replica, func() (err error) {
		panics.Recoverable(func() { block.entries, err = block.AppendEntries(nil) })
		return err
	})
}

// each yields the rows of a block that was decoded.
func (block *plannedBlock) each(yield func(plannedRow) bool) { eachEntry(block.entries, yield) }

// stageBlocks stages the part's blocks, whole or as rows. If one cannot be decoded, no row is staged. Only if
// that shows after storage has refused it, the blocks that storage took before remain.
func (s *staging) stageBlocks() error {
	for block := range s.eachBlock {
		if err := s.examine(block); err != nil {
			return err
		}
	}
	for block := range s.eachBlock {
		switch {
		case block.fallback != noFallback:
		case block.retired || s.batch.AddBlock(&block.Block):
			s.noteBlock(block)
		default:
			block.fallback = storageRefuses
			if err := block.decode(s.a.r.env.Panics); err != nil {
				return err
			}
		}
	}
	for block := range s.eachBlock {
		if block.fallback != noFallback {
			s.stageRows(block.each)
			s.decoded[block.fallback] += block.Rows
		}
	}
	return nil
}

// examine decides whether a block needs the fallback, and decodes it if anything needs its rows. It stages nothing.
func (s *staging) examine(block *plannedBlock) error {
	risk := order.NoRisk
	if s.a.group.Ordered {
		risk = s.state.bounds.RiskOf(&block.Block)
	}
	block.retired = s.hasCutoffs && retired(s.view, block.First)
	switch {
	case s.state.indexes.Has(block.First):
		block.fallback = tableIndexed
	case s.needsNotes && s.a.r.notes.Concern(s.view, block.First):
		block.fallback = behindWatermark
	case risk == order.Newer:
		block.fallback = newerStored
	case risk == order.NoRisk && !s.mayRepeat:
		return nil
	}
	if err := block.decode(s.a.r.env.Panics); err != nil {
		return err
	}
	// Decoding costs little beside the further life of rows. So a slow replica, to which all blocks come
	// late, keeps those whole that are no repeats.
	for first := range block.each {
		if s.mayRepeat && s.a.r.isRepeat(s.batch, first) {
			block.fallback = repeatsHint
		}
		break
	}
	return nil
}

// noteBlock does for a block that stays whole what stageRows does for each row.
func (s *staging) noteBlock(block *plannedBlock) {
	c := s.state
	if block.entries == nil {
		c.bounds.NoteBlock(&block.Block)
	}
	for row := range block.each {
		s.noteOrder(row)
	}
	c.sums.count(s.view, block.First, block.EntryHashes, s.accepted)
	if block.retired {
		s.retired += block.Rows
		return
	}
	c.leaves.writeBlock(s.batch, &block.Block)
	s.stageName(block.First)
	s.countBlock(block.First, block.Rows, block.Size)
	s.rows += block.Rows
	s.bytes += block.Size
	s.blockRows += block.Rows
}

// checkBlocks is part.check for the part's blocks.
func (p *part) checkBlocks(v *schema.View) wire.Verdict {
	for block := range p.eachBlock {
		if verdict := p.a.checkKey(v, block.First); verdict.Code != wire.OK {
			return verdict
		}
	}
	return wire.Verdict{}
}
