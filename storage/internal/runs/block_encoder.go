package runs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// One node encodes a block for all replicas, so a fault in its memory would become equal, wrong copies with
// right checksums. The last step therefore decodes the finished block as a replica would, and compares the
// result with the entries. An earlier change of a row fails that comparison, and a later one the checksum.
//
// The sum, the synopsis, the hashes of the keys and the bounds of times are derived once, and nothing compares
// them with the rows. ADR 104 says what a fault in them costs.

// ErrBlockCheck means that a new block does not match the rows that went into it: a bug, or faulty memory.
var ErrBlockCheck = errors.New("storage: a new block does not match its rows")

// blockEncoder encodes and checks blocks, one after the other. The zero value is ready.
type blockEncoder struct {
	readable bool // see BlockBuilder.Simulated

	builder packBuilder
	want    derivation
	entries []byte // that were added
	block   Block  // what is derived from them
	decoded []byte // the entries of the finished block
}

// add begins a block with some entries of one partition, whose keys ascend. It returns how many of them
// precede the first that fits no block. finish may follow if all of them fit.
func (e *blockEncoder) add(entries []byte, use BlockUse) (fitting int) {
	w := &e.builder.writer
	w.Reset()
	e.block.reset()
	e.entries = entries
	e.want = derivation{sum: &e.block.sum}
	if use == EventBlocks {
		e.want.version = synopsis.Version2
	}
	e.builder.begin(&e.want)
	for ; len(entries) > 0; fitting++ {
		key, value, rest, err := record.NextEntry(entries)
		if err != nil || w.Add(key, value) != nil || !fitsBlock(w.LastRow()) {
			break
		}
		e.block.include(entries[:len(entries)-len(rest)], key, value, w.LastRow())
		if !e.builder.add(&e.want, key, value, w.LastRow(), w.LastLatest()) {
			break
		}
		entries = rest
	}
	return fitting
}

// fitsBlock reports whether a row is what one insert writes: it is live, deletes nothing, and has one
// timestamp and at most one place. So a block's header tells a replica all that it would look for in the row.
// The row is nil if a pack cannot take it apart.
func fitsBlock(row *record.Row) bool {
	if row == nil || row.Liveness.Timestamp <= 0 || !row.Deletion.IsZero() {
		return false
	}
	for i := range row.Cells {
		c := &row.Cells[i]
		furtherPlace := c.Column == record.PlaceColumn && i > 0
		otherVersions := c.Column == record.VersionColumn && len(c.Value) > 0
		if c.Tombstone || c.Hashed || c.Timestamp != row.Liveness.Timestamp || furtherPlace || otherVersions {
			return false
		}
	}
	return true
}

// finish returns the block of the entries that were added. The error is ErrBlockCheck.
func (e *blockEncoder) finish() (Block, error) {
	e.complete()
	return e.check(e.block.encode())
}

// complete gives the block its pack and its synopsis.
func (e *blockEncoder) complete() {
	level := pack.Small
	if e.readable {
		level = pack.Fast
	}
	e.builder.written = e.builder.writer.Finish(e.builder.written[:0], level)
	e.block.pack = e.builder.written
	e.block.synopsis = e.builder.end(&e.want, e.block.pack)
}

// check parses a new block, and compares its rows with the entries. The error is ErrBlockCheck.
func (e *blockEncoder) check(encoded []byte) (Block, error) {
	b, err := ParseBlock(encoded)
	if err == nil {
		e.decoded, err = b.AppendEntries(e.decoded[:0])
	}
	if err != nil {
		return Block{}, fmt.Errorf("%w: %w", ErrBlockCheck, err)
	}
	if !bytes.Equal(e.decoded, e.entries) {
		return Block{}, fmt.Errorf("%w: it decodes to other entries", ErrBlockCheck)
	}
	return b, nil
}

// reset empties a block that is being derived.
func (b *Block) reset() {
	none := Interval{Least: record.Never}
	*b = Block{Timestamps: none, Ingested: none, sum: emptySum(), keyHashes: b.keyHashes[:0]}
}

// include counts the next row in a block that is being derived. It takes the entry whole, in its parts,
// and decoded. The pack, the synopsis and the sum are left to a deriver.
func (b *Block) include(entry, key, value []byte, row *record.Row) {
	if b.Rows == 0 {
		b.First = key
	}
	b.Last = key
	b.Rows++
	b.Size += len(key) + len(value)
	b.EntriesSize += len(entry)
	b.EntryHashes += xxhash.Sum64(entry)
	b.keyHashes = binary.LittleEndian.AppendUint64(b.keyHashes, xxhash.Sum64(key))
	b.Timestamps.include(row.Liveness.Timestamp)
	b.Ingested.include(row.LastPlace(record.Never))
}
