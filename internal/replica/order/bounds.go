package order

import (
	"runtime"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Slots is the number of slots of all committers together. They take 1.5 MiB.
const Slots = 1 << 16

// Bounds has upper bounds of the timestamps in one committer's ranges. It belongs to that committer's
// goroutine, except for Lose and Outlook.
//
// The slots have three kinds of entries, told apart by their hashes: a row, or a partition's static row; all
// rows of a partition; and a partition's own and range tombstones.
type Bounds struct {
	slots slots
	// base bounds the rows that the slots have not seen: those of earlier starts, and of received packs.
	base int64
	// newestTombstone bounds all entries of the third kind. It spares most writes a look at their slot.
	newestTombstone int64
	// newest bounds all of the above, which are the shared bounds.
	newest int64
	// sinceSurvey bounds what the shared bounds have taken in since the last survey began.
	sinceSurvey int64
	future      future

	head   record.Head // scratch
	hashes []uint64    // scratch

	key      []byte      // of the stored bound
	stored   int64       // its value
	obsolete [][]byte    // the keys of committers that an earlier start had
	lost     atomic.Bool // a batch that may have had a stored bound has failed

	published struct{ newest, futurePartitions atomic.Int64 } // for Outlook
}

// Doubt says what a replica may hold that supersedes a fragment.
type Doubt uint8

// The doubts, in ascending order.
const (
	// NoDoubt: the fragment is above all that is stored.
	NoDoubt Doubt = iota
	// MayBeOverwritten: its row may have been written as late or later.
	MayBeOverwritten
	// MayBeDeleted: besides, a tombstone of its partition may hide it.
	MayBeDeleted
)

// Note takes in a fragment that is being stored, and returns what may supersede it.
func (b *Bounds) Note(key, fragment []byte) Doubt {
	switch space, _ := record.KeySpace(key); space {
	case record.SpacePaxos:
		return NoDoubt
	case record.SpaceHeads:
		return b.noteHead(key, fragment)
	}
	timestamp := record.NewestIn(fragment)
	unseen := b.unseen(key)
	shared := b.admit(key, timestamp)
	doubt := b.noteRow(key, timestamp, shared)
	if unseen >= timestamp {
		return MayBeDeleted
	}
	return doubt
}

// Of bounds all that may supersede a fragment with a key.
func (b *Bounds) Of(key []byte) int64 {
	row := uint64(wire.RowIDOf(key))
	rows, tombstones := partitionHashes(key)
	bound := max(b.unseen(key), b.slots.at(row).bound(row), min(b.newestTombstone, b.slots.at(tombstones).bound(tombstones)))
	if space, _ := record.KeySpace(key); space == record.SpaceHeads {
		bound = max(bound, b.slots.at(rows).bound(rows))
	}
	return bound
}

// unseen bounds the rows and tombstones of a key's partition that the slots do not have.
func (b *Bounds) unseen(key []byte) int64 { return max(b.base, b.future.bound(key)) }

// admit takes in a timestamp of a key's partition, and returns what the slots must note for it. That is 0 for
// a timestamp in the future, which the partition's own bound covers.
func (b *Bounds) admit(key []byte, timestamp int64) (shared int64) {
	if timestamp > b.future.begins && b.future.take(key, timestamp) {
		return 0
	}
	b.newest = max(b.newest, timestamp)
	b.sinceSurvey = max(b.sinceSurvey, timestamp)
	return timestamp
}

// Warm loads the slots that Note will need for some rows into the processor's cache.
func (b *Bounds) Warm(keys [][]byte) {
	b.hashes = b.hashes[:0]
	for _, key := range keys {
		rows, _ := partitionHashes(key)
		b.hashes = append(b.hashes, uint64(wire.RowIDOf(key)), rows)
	}
	var sum uint64
	for _, hash := range b.hashes {
		s := b.slots.at(hash)
		sum += s.hash + uint64(s.others) // a slot may lie in two cache lines
	}
	runtime.KeepAlive(sum)
}

// noteRow compares a row's timestamp with its slots, and then raises them to the result of admit.
func (b *Bounds) noteRow(key []byte, timestamp, shared int64) Doubt {
	hash := uint64(wire.RowIDOf(key))
	s := b.slots.at(hash)
	bound := s.bound(hash)
	s.note(hash, shared)

	rows, tombstones := partitionHashes(key)
	b.slots.at(rows).note(rows, shared)
	switch {
	case b.newestTombstone >= timestamp && b.slots.at(tombstones).bound(tombstones) >= timestamp:
		return MayBeDeleted
	case bound >= timestamp:
		return MayBeOverwritten
	}
	return NoDoubt
}

// noteHead is Note for a head. Its tombstones have to win against all rows of the partition.
func (b *Bounds) noteHead(key, fragment []byte) (doubt Doubt) {
	h := &b.head
	if record.DecodeHead(fragment, h) != nil {
		return NoDoubt // no read will use it
	}
	timestamp, bound := h.Newest(), b.unseen(key)
	shared := b.admit(key, timestamp)
	rows, tombstones := partitionHashes(key)
	deletes := !h.Deletion.IsZero() || len(h.Ranges) > 0
	if deletes {
		bound = max(bound, b.slots.at(rows).bound(rows))
	}
	if !h.Static.IsZero() {
		static := h.Static.Newest()
		doubt = b.noteRow(key, static, min(static, shared))
	}
	if deletes {
		b.slots.at(tombstones).note(tombstones, shared)
		b.newestTombstone = max(b.newestTombstone, shared)
	}
	*h = record.Head{} // it aliases the write
	if bound >= timestamp {
		return MayBeDeleted
	}
	return doubt
}

// partitionHashes returns the hashes of the two entries of a key's partition.
func partitionHashes(key []byte) (rows, tombstones uint64) {
	// Odd multipliers spread the tokens of one committer, which share some of their high bits, over all slots.
	const rowsFactor, tombstonesFactor = 0x9e3779b97f4a7c15, 0xc2b2ae3d27d4eb4f
	p := partitionOf(key)
	partition := p.token.Ordinal() + uint64(p.table)
	return partition * rowsFactor, partition * tombstonesFactor
}

// NoteUnseen takes in rows up to a timestamp that are stored without a Note.
func (b *Bounds) NoteUnseen(timestamp int64) {
	b.base = max(b.base, timestamp)
	b.newest = max(b.newest, timestamp)
	b.sinceSurvey = max(b.sinceSurvey, timestamp)
}
