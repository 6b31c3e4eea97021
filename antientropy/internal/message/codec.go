package message

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// The kinds of calls between nodes.
const (
	Roots   = "antientropy.roots"
	Tallies = "antientropy.tallies"
	Leaves  = "antientropy.leaves"
	Sums    = "antientropy.sums" // Leaves, with the present sums of dirty leaves
	Compare = "antientropy.compare"
	Rows    = "antientropy.rows"
	Piece   = "antientropy.piece"
	Runs    = "antientropy.runs"
	Packs   = "antientropy.packs"
	Pull    = "antientropy.pull"
	Purge   = "antientropy.purge"
	Closed  = "antientropy.closed" // answered with a hlc.Timestamp, 8 bytes
)

// messageVersion is the first byte of every message; others are refused.
const messageVersion = 6

// bodyMax bounds a message. The largest is a piece that is a single cell, which cannot be cut.
const bodyMax = bulk.MutationMax + 1<<20

// ErrMessage is a message that cannot be read, or that says what it must not.
var ErrMessage = errors.New("antientropy: a message cannot be read")

// reader takes a message apart.
type reader struct{ wire.Decoder }

func newReader(b []byte) *reader {
	r := &reader{wire.Decoder{B: b, Bad: len(b) > bodyMax}}
	r.Require(r.Uint8() == messageVersion)
	return r
}

func (r *reader) flag() bool { return r.Flags(1) == 1 }

// horizon reads one.
func (r *reader) horizon() int64 { return int64(r.UpTo(math.MaxInt64)) }

// uint64s is the inverse of appendUint64s.
func (r *reader) uint64s() (all []uint64) {
	for range r.Count(8) {
		all = append(all, r.Uint64())
	}
	return all
}

func appendUint64s(dst []byte, all []uint64) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(all)))
	for _, v := range all {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	return dst
}

// bytes is nil for no bytes.
func (r *reader) bytes() []byte {
	if b := r.Bytes(); len(b) > 0 {
		return b
	}
	return nil
}

func (r *reader) leaf() record.Leaf {
	l, err := record.ParseLeaf(r.Take(record.LeafSize))
	r.Require(err == nil)
	return l
}

func (r *reader) id() token.RangeID { return token.RangeID(r.UpTo(token.Ranges - 1)) }

// end checks that the message was whole and no longer.
func (r *reader) end() error {
	if !r.Whole() {
		return ErrMessage
	}
	return nil
}

func appendFlag(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func appendVersion(dst []byte, v schema.Version) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, v.Generation), v.Number)
}

func (r *reader) version() schema.Version {
	return schema.Version{Generation: r.Uvarint(), Number: r.Uvarint()}
}
