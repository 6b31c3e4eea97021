package order

import "github.com/dunlindb/dunlin/storage"

// Risk says whether something stored may supersede rows of a block.
type Risk uint8

// The risks, in ascending order.
const (
	// NoRisk: no row of the block is a Suspect.
	NoRisk Risk = iota
	// SharedSlot: a row has a slot in common with newer writes, most likely of other rows. Under concurrent
	// load that happens to one row in thousands, and so to many blocks.
	SharedSlot
	// Newer: one of its rows was written as late or later, or its partition may have such a tombstone, or the
	// slots have not seen all rows that are as new.
	Newer
)

// RiskOf is what Note would find for the rows of a block. It changes nothing.
func (b *Bounds) RiskOf(block *storage.Block) Risk {
	oldest := block.Timestamps.Least
	_, tombstones := partitionHashes(block.First)
	deleted := b.newestTombstone >= oldest && b.slots.at(tombstones).bound(tombstones) >= oldest
	if deleted || b.unseen(block.First) >= oldest {
		return Newer
	}
	risk := NoRisk
	for hash := range block.KeyHashes {
		switch s := b.slots.at(hash); {
		case s.bound(hash) < oldest:
		case s.hash == hash:
			return Newer
		default:
			risk = SharedSlot
		}
	}
	return risk
}

// NoteBlock takes in a block that is being stored, in place of Note for each of its rows.
func (b *Bounds) NoteBlock(block *storage.Block) {
	newest := b.admit(block.First, block.Timestamps.Greatest)
	for hash := range block.KeyHashes {
		b.slots.at(hash).note(hash, newest)
	}
	rows, _ := partitionHashes(block.First)
	b.slots.at(rows).note(rows, newest)
}
