// Package packing gives the coordinator, which does not know the storage engine, that engine's block builder.
//
// Each entry that goes in comes out once: in a block that has passed its check, or as a row.
package packing

import (
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/storage"
)

// Builder is a coordinator.BlockBuilder. The zero value is ready, and it is safe for concurrent use.
type Builder struct{ Storage storage.BlockBuilder }

// Fills reports whether rows of one partition, with so many bytes, are enough for a block.
func (*Builder) Fills(rows, bytes int) bool { return storage.FillsBlock(rows, bytes) }

// IsOne reports whether such rows will probably be exactly one block.
func (*Builder) IsOne(rows, bytes int) bool { return storage.IsOneBlock(rows, bytes) }

// Build divides sorted entries into blocks and rows. Each block has been checked against its entries.
func (b *Builder) Build(view *schema.View, entries []byte) wire.Packing {
	built := b.Storage.Build(entries, func(table uint32) storage.BlockUse { return useOf(view.Table(table)) })
	p := wire.Packing{Blocks: make([]wire.Block, len(built.Blocks)), Rows: built.Rows, Faults: built.Faults}
	for i := range built.Blocks {
		block := &built.Blocks[i]
		p.Blocks[i] = wire.Block{Encoded: block.Encoded, Rows: block.Rows, Offset: built.Offsets[i], EntriesSize: block.EntriesSize}
	}
	return p
}

// useOf says which blocks a table may have. A replica needs each row of an indexed table.
func useOf(t *schema.TableView) storage.BlockUse {
	switch {
	case t == nil || len(t.Indexes) > 0:
		return storage.NoBlocks
	case t.HasEvents():
		return storage.EventBlocks
	}
	return storage.PlainBlocks
}
