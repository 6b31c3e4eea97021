// Package shard is the encoding of counter shards (ADR 69).
//
// A counter is the sum of its shards. A shard is a cell of the counter's column:
//
//	path       the shard's id; one replica alone changes the shard
//	timestamp  when the shard began; an increment leaves it as it is
//	value      Updated and Total, eight big-endian bytes each
//
// Of two cells with the same timestamp the merge keeps the larger value, which is the one that
// was updated later. So a shard may be delivered any number of times, in any order.
//
// The package is pure: no I/O, no clock, no goroutine.
package shard

import "encoding/binary"

const size = 16

// Shard is the value of a shard's cell.
type Shard struct {
	// Updated is the timestamp of the last increment. It rises with each, and is never negative.
	Updated int64
	// Total is the sum of the increments. It wraps around at 64 bits.
	Total int64
}

// Add returns the shard after an increment at a timestamp, which may be older than the last one.
func (s Shard) Add(delta, timestamp int64) Shard {
	return Shard{Updated: max(timestamp, s.Updated+1), Total: s.Total + delta}
}

// Append appends the encoding.
func (s Shard) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Updated))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Total))
}

// Decode is the inverse of Append. Any other value, such as a tombstone's, counts for nothing.
func Decode(value []byte) Shard {
	if len(value) != size {
		return Shard{}
	}
	return Shard{
		Updated: int64(binary.BigEndian.Uint64(value)),
		Total:   int64(binary.BigEndian.Uint64(value[8:])),
	}
}

// Plus returns the sum of two shards of a counter, with the later of their last increments.
func (s Shard) Plus(other Shard) Shard {
	return Shard{Updated: max(s.Updated, other.Updated), Total: s.Total + other.Total}
}
