package storage

import (
	"github.com/dunlindb/dunlin/storage/internal/runs"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// Blocks let a coordinator pack the rows of a partition once for all replicas. Package runs has their encoding.
type (
	// Block is a pack of consecutive rows, with all that a replica must know of them.
	Block = runs.Block
	// Interval is the least and the greatest of some times.
	Interval = runs.Interval
	// BlockBuilder turns entries into blocks, and checks each.
	BlockBuilder = runs.BlockBuilder
	// Built is what a BlockBuilder has made of entries.
	Built = runs.Built
	// BlockUse says whether the rows of a table may travel in blocks.
	BlockUse = runs.BlockUse
)

// The values of BlockUse.
const (
	NoBlocks    = runs.NoBlocks
	PlainBlocks = runs.PlainBlocks
	EventBlocks = runs.EventBlocks
)

var (
	// ErrBadBlock means that bytes are not a block that a BlockBuilder has returned.
	ErrBadBlock = runs.ErrBadBlock
	// ErrBlockCheck means that a new block does not match its rows: a bug, or faulty memory.
	ErrBlockCheck = runs.ErrBlockCheck
)

// ParseBlock verifies a block's checksum and header. It decodes no row. The error is ErrBadBlock.
func ParseBlock(encoded []byte) (Block, error) { return runs.ParseBlock(encoded) }

// FillsBlock reports whether rows of one partition, with so many bytes of keys and values, are enough for a block.
func FillsBlock(rows, size int) bool { return pack.IsDense(rows, size) }

// IsOneBlock is FillsBlock, but false if rows of equal size would make several blocks.
func IsOneBlock(rows, size int) bool {
	return rows > 1 && pack.Cut(rows, func(from, to int) int { return (to - from) * size / rows }) == rows
}
