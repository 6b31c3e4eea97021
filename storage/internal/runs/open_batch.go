package runs

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// This file adds the blocks of a Batch to the open run.

// stagedBlock is a block that has its span in the open run, and is not written yet.
type stagedBlock struct {
	*Block
	leaf      *openLeaf
	described bool       // its synopsis is stored too
	rows      *pack.Pack // nil until Staged needs them
}

// AddBlock adds a block's rows, as a pack of the open run. If it returns false it has added nothing, and
// the caller must add the rows. The block must not change until Close.
func (b *Batch) AddBlock(block *Block) bool {
	s := b.store
	described := s.IsEvent(block.First)
	if len(b.removed) > 0 || !s.LogsRows() || (described && len(block.synopsis) == 0) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.open == nil {
		if b.open = s.OpenRuns.acquire(); b.open == nil {
			return false
		}
	}
	leaf := b.open.reserve(block)
	if leaf != nil {
		b.blocks = append(b.blocks, stagedBlock{Block: block, leaf: leaf, described: described})
	}
	return leaf != nil
}

// Staged returns the fragment that a block of the batch has for a key; nil if there is none. It is valid
// until the next call.
func (b *Batch) Staged(key []byte) ([]byte, error) {
	for i := range b.blocks {
		block := &b.blocks[i]
		if bytes.Compare(block.First, key) <= 0 && bytes.Compare(key, block.Last) <= 0 {
			return block.find(key)
		}
	}
	return nil, nil
}

func (b *stagedBlock) find(key []byte) (fragment []byte, err error) {
	if b.rows == nil {
		rows := packs.Get().(*pack.Pack)
		if err := rows.Decode(b.pack); err != nil {
			packs.Put(rows)
			return nil, undecodable(err)
		}
		b.rows = rows
	}
	row := b.rows.Search(key)
	if row == b.rows.Len() || !bytes.Equal(b.rows.Key(row), key) {
		return nil, nil
	}
	if fragment, err = b.rows.Value(row); err != nil {
		return nil, undecodable(err)
	}
	return fragment, nil
}

// unpackBlocks turns the batch's blocks into rows, before a removal. An edit rewrites the packs that
// Pebble has, and would miss those of the batch.
func (b *Batch) unpackBlocks() (err error) {
	defer b.dropBlocks()
	var entries []byte
	for _, block := range b.blocks {
		entries, err = block.AppendEntries(entries[:0])
		for rest := entries; len(rest) > 0 && err == nil; {
			var key, value []byte
			key, value, rest, _ = record.NextEntry(rest) // they were just encoded
			err = b.Merge(key, value, record.Latest(value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropBlocks forgets the batch's blocks, written or not, and lets their run be closed.
func (b *Batch) dropBlocks() {
	if b.open == nil {
		return
	}
	for _, block := range b.blocks {
		if block.rows != nil {
			packs.Put(block.rows)
		}
	}
	b.store.OpenRuns.release(b.open)
	b.open, b.blocks = nil, nil
}

// withBlocks returns a function that adds the blocks to Pebble's batch, and then calls apply.
func (b *Batch) withBlocks(apply func(*pebble.Batch) error) func(*pebble.Batch) error {
	return func(batch *pebble.Batch) error {
		if err := b.writeBlocks(batch); err != nil {
			return err
		}
		if err := b.store.env.Barrier.restore(batch); err != nil {
			return err
		}
		applied := false
		b.store.OpenRuns.prepare(b.open, b.blocks)
		defer func() { b.store.OpenRuns.finish(b.open, b.blocks, applied) }() // also when a fatal error ends the goroutine inside Pebble
		err := apply(batch)
		applied = err == nil
		return err
	}
}

func (b *Batch) writeBlocks(batch *pebble.Batch) error {
	src := b.open.job.output
	var encoded []byte
	for _, block := range b.blocks {
		if err := batch.Set(src.key(block.Last), block.pack, nil); err != nil {
			return err
		}
		if !block.described {
			continue
		}
		var ok bool
		if encoded, ok = synopsis.Rebind(encoded[:0], block.synopsis, unnumbered); !ok {
			b.store.jobs.loseSynopses(src)
		} else if err := batch.Set(src.synopsisKey(block.Last), encoded, nil); err != nil {
			return err
		}
	}
	return nil
}

// prepare makes a run cover blocks that are about to be applied. finish must follow.
func (o *OpenRuns) prepare(r *openRun, blocks []stagedBlock) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.job.installed = true
	for _, block := range blocks {
		rows := block.tally()
		o.gens.account(r.job.output, &rows)
		block.leaf.writing++
	}
}

// finish adds the sums of blocks to those of their leaves.
func (o *OpenRuns) finish(r *openRun, blocks []stagedBlock, applied bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.arrival = o.env.Arrival()
	var batch uint64
	if applied {
		batch = o.batches.Add(1)
	}
	for _, block := range blocks {
		r.index.noteArrival(block.Block, r.arrival, batch)
		leaf := block.leaf
		leaf.writing--
		leaf.sum.join(&block.sum)
		if applied {
			o.jobs.stats.BlockRows += int64(block.Rows)
		} else { // Pebble may have the block all the same
			leaf.void, r.job.output.edited = true, true
		}
	}
}
