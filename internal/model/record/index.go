package record

import (
	"bytes"
	"math"
	"sort"
)

// TombstoneScope says which of a partition's range tombstones a read returns with its rows.
// The partition's deletion and its static row always come whole.
type TombstoneScope uint8

// The scopes.
const (
	// AllTombstones is the whole head.
	AllTombstones TombstoneScope = iota
	// TombstonesInSlice are those within the part of the partition that the response covers,
	// cut at its bounds. They may hide rows that another replica returns.
	TombstonesInSlice
	// TombstonesOverRows are those that cover a row of the response. That is enough where it
	// is not compared with another replica's.
	TombstonesOverRows
)

// IndexedHead is an encoded head whose range tombstones can be looked up without decoding
// the others. It never changes, and may be shared.
type IndexedHead struct {
	encoded  []byte
	deletion Deletion
	offsets  []uint32 // of the ranges in encoded
	static   []byte   // the encoded static row; empty if there is none
}

// CountRanges returns how many range tombstones an encoded head has; 0 if it cannot be read.
func CountRanges(fragment []byte) int {
	_, n, _, _, err := takeHeadStart(fragment)
	if err != nil {
		return 0
	}
	return n
}

// IndexHead indexes an encoded head, which must not change afterwards. The static row is
// checked when it is used. The errors are ErrPoison and ErrCorrupt.
func IndexHead(fragment []byte) (*IndexedHead, error) {
	deletion, n, hasStatic, b, err := takeHeadStart(fragment)
	if err != nil {
		return nil, err
	}
	if uint64(len(fragment)) > math.MaxUint32 {
		return nil, ErrCorrupt // no store holds such a value
	}
	x := &IndexedHead{encoded: fragment, deletion: deletion, offsets: make([]uint32, n)}
	var pair [2]RangeTombstone // the range before, and the one at hand
	for i := range x.offsets {
		x.offsets[i] = uint32(len(fragment) - len(b))
		pair[0] = pair[1]
		if pair[1], b, err = takeRange(b); err != nil {
			return nil, err
		}
		if !canonical(pair[1-min(i, 1):], deletion) {
			return nil, ErrCorrupt
		}
	}
	if hasStatic {
		if x.static, b, err = takeBytes(b); err != nil || len(x.static) == 0 {
			return nil, ErrCorrupt
		}
	}
	if len(b) > 0 {
		return nil, ErrCorrupt
	}
	return x, nil
}

// Encoded returns the head that was indexed.
func (x *IndexedHead) Encoded() []byte { return x.encoded }

// Size is about the memory that the head and its index take, in bytes.
func (x *IndexedHead) Size() int { return 96 + cap(x.encoded) + 4*len(x.offsets) }

// ShadowAt is Head.ShadowAt.
func (x *IndexedHead) ShadowAt(suffix []byte) int64 {
	shadow := x.deletion.shadow()
	if i, covered := x.find(suffix); covered {
		shadow = max(shadow, x.at(i).Deletion.Timestamp)
	}
	return shadow
}

// MergeWithin merges into dst the partition's deletion, the static row, and the parts of
// the range tombstones that lie within some spans. dst aliases the head and the spans, and
// its ranges are canonical only once it is encoded. The error is ErrCorrupt.
func (x *IndexedHead) MergeWithin(dst *Head, spans []Span) error {
	for _, span := range spans {
		first, _ := x.find(span.Start)
		for i := first; i < len(x.offsets); i++ {
			r := x.at(i)
			part := span.Both(Span{Start: r.Start, End: r.End})
			if part.Empty() {
				break
			}
			dst.Ranges = appendDoubling(dst.Ranges, []RangeTombstone{{Start: part.Start, End: part.End, Deletion: r.Deletion}})
		}
	}
	return x.mergeRest(dst)
}

// MergeAt is MergeWithin for the whole range tombstones that cover some rows, which are in
// either order.
func (x *IndexedHead) MergeAt(dst *Head, suffixes [][]byte) error {
	last := -1
	for _, suffix := range suffixes {
		if i, covered := x.find(suffix); covered && i != last {
			dst.Ranges = append(dst.Ranges, x.at(i))
			last = i
		}
	}
	return x.mergeRest(dst)
}

// mergeRest merges all but the ranges into dst.
func (x *IndexedHead) mergeRest(dst *Head) error {
	if x.deletion.Wins(dst.Deletion) {
		dst.Deletion = x.deletion
	}
	if len(x.static) == 0 {
		return nil
	}
	var static Row
	if err := DecodeRow(x.static, &static); err != nil || static.IsZero() {
		return ErrCorrupt
	}
	MergeRow(&dst.Static, &static)
	return nil
}

// find returns the range that covers a suffix, or else the first one after it.
func (x *IndexedHead) find(suffix []byte) (i int, covered bool) {
	after := sort.Search(len(x.offsets), func(i int) bool {
		start, _, _ := takeBytes(x.encoded[x.offsets[i]:]) // IndexHead has read it before
		return bytes.Compare(start, suffix) > 0
	})
	if after > 0 {
		if end := x.at(after - 1).End; end == nil || bytes.Compare(suffix, end) < 0 {
			return after - 1, true
		}
	}
	return after, false
}

func (x *IndexedHead) at(i int) RangeTombstone {
	r, _, _ := takeRange(x.encoded[x.offsets[i]:]) // IndexHead has read it before
	return r
}
