package record

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/dunlindb/dunlin/ring/token"
)

// Leaf names the keys that replicas compare as one. In windowed tables these are the rows of
// a range and a window, which settle as time goes by. Rows of other tables, and partition
// heads, are written for ever, so a range has several leaves of them, by their tokens: a
// write has only one read again. A leaf is a function of a key alone, never of how much data
// there is.
type Leaf struct {
	Range  token.RangeID
	Table  uint32
	Space  Space
	Window uint32 // SpaceWindows only
	Part   uint8  // of the range's tokens, below Parts; in SpaceWindows it is 0
}

// Parts is how many leaves a range has of a table's heads, or of its rows without windows.
// Only those are kept track of that have keys.
const Parts = 16

// partShift leaves of a token's ordinal the number of its part among all ranges' parts.
const partShift = 64 - token.RangeBits - 4

// PartOf returns the part of its range that a token is in.
func PartOf(t token.Token) uint8 { return uint8(t.Ordinal() >> partShift & (Parts - 1)) }

// LeafSize is the length of an encoded leaf.
const LeafSize = 2 + 4 + 1 + 4

// LeafOf returns the leaf of a storage key, without looking at the rest.
func LeafOf(key []byte) (Leaf, bool) {
	space, ok := KeySpace(key)
	t, whole := KeyToken(key)
	if !ok || !whole {
		return Leaf{}, false
	}
	l := Leaf{Range: t.Range(), Table: binary.BigEndian.Uint32(key), Space: space}
	if space == SpaceWindows {
		l.Window = binary.BigEndian.Uint32(key[prefixSize:])
	} else {
		l.Part = PartOf(t)
	}
	return l, true
}

// Compare orders leaves by range, table, space and window or part, as their encodings do.
func (l Leaf) Compare(o Leaf) int {
	return cmp.Or(cmp.Compare(l.Range, o.Range), cmp.Compare(l.Table, o.Table),
		cmp.Compare(l.Space, o.Space), cmp.Compare(l.Window, o.Window), cmp.Compare(l.Part, o.Part))
}

// Append appends the encoded leaf.
func (l Leaf) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(l.Range))
	dst = binary.BigEndian.AppendUint32(dst, l.Table)
	return binary.BigEndian.AppendUint32(append(dst, byte(l.Space)), l.Window|uint32(l.Part)) // one of them is 0
}

// ParseLeaf reads an encoded leaf; b has exactly LeafSize bytes.
func ParseLeaf(b []byte) (Leaf, error) {
	if len(b) != LeafSize {
		return Leaf{}, fmt.Errorf("record: a leaf of %d bytes: %w", len(b), ErrCorrupt)
	}
	l := Leaf{Range: token.RangeID(binary.BigEndian.Uint16(b)), Table: binary.BigEndian.Uint32(b[2:]), Space: Space(b[6])}
	last := binary.BigEndian.Uint32(b[7:])
	if l.Range >= token.Ranges || l.Space > SpacePaxos || l.Space != SpaceWindows && last >= Parts {
		return Leaf{}, fmt.Errorf("record: leaf %x: %w", b, ErrCorrupt)
	}
	if l.Space == SpaceWindows {
		l.Window = last
	} else {
		l.Part = uint8(last)
	}
	return l, nil
}

// Bounds returns the smallest key that can be in the leaf, and the first one
// after all of them.
func (l Leaf) Bounds() (lower, upper []byte) {
	first, last := l.Tokens()
	return tokenBounds(l.prefix(), first, last)
}

// Advance returns the leaf that lies so many parts further on in the same range. Unless parts is 0, the
// leaf must not be of a window. The result names no leaf if its Part reaches Parts.
func (l Leaf) Advance(parts uint8) Leaf {
	l.Part += parts
	return l
}

// Tokens returns the first and the last token of the leaf's keys.
func (l Leaf) Tokens() (first, last token.Token) {
	if l.Space == SpaceWindows {
		return l.Range.First(), l.Range.Last()
	}
	from := l.Range.First().Ordinal() + uint64(l.Part)<<partShift
	return token.FromOrdinal(from), token.FromOrdinal(from + (1<<partShift - 1))
}

// KeyBefore returns a key of the leaf that lies between those of a token and of all smaller ones.
func (l Leaf) KeyBefore(t token.Token) []byte { return appendPartition(l.prefix(), t, nil) }

func tokenBounds(prefix []byte, first, last token.Token) (lower, upper []byte) {
	lower = AppendTokenPrefix(prefix[:len(prefix):len(prefix)], first)
	return lower, After(AppendTokenPrefix(prefix[:len(prefix):len(prefix)], last))
}

// After turns a prefix of keys into the first key after all that begin with it.
func After(prefix []byte) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		prefix[i]++
		if prefix[i] != 0 {
			break // else it carries, into what follows all of those
		}
	}
	return prefix
}

// PartitionBounds returns the bounds of the part of the leaf that is a partition's,
// as PartitionOf returns it.
func (l Leaf) PartitionBounds(partition []byte) (lower, upper []byte) {
	prefix := l.prefix()
	lower = append(prefix[:len(prefix):len(prefix)], partition...)
	return lower, After(append(prefix[:len(prefix):len(prefix)], partition...))
}

// HasRowsOf reports whether the leaf may have rows of partitions whose heads are in another.
func (l Leaf) HasRowsOf(heads Leaf) bool {
	return l.Range == heads.Range && l.Table == heads.Table && (l.Space == SpaceWindows || l.Space == SpaceRows && l.Part == heads.Part)
}

// Behind returns the bounds of the leaf's rows whose partitions' heads have keys from lower
// (inclusive) to upper (exclusive) in the bounds of a leaf of heads.
func (l Leaf) Behind(heads Leaf, lower, upper []byte) (from, to []byte) {
	prefix := l.prefix()
	first, last := heads.Tokens()
	if _, to = tokenBounds(prefix, first, last); !l.HasRowsOf(heads) {
		return to, to
	}
	from = append(prefix[:len(prefix):len(prefix)], lower[prefixSize:]...)
	// Rows come after the key of their head would, so those of the last one are included.
	if _, end := heads.Bounds(); !bytes.Equal(upper, end) {
		to = append(prefix[:len(prefix):len(prefix)], bytes.TrimSuffix(upper[prefixSize:], []byte{0})...)
		to = append(to, 0xff)
	}
	return from, to
}

func (l Leaf) prefix() []byte {
	if l.Space == SpaceWindows {
		return AppendWindowPrefix(nil, l.Table, l.Window)
	}
	return AppendSpacePrefix(nil, l.Table, l.Space)
}

// HeadBounds returns the bounds of the heads of the leaf's partitions.
func (l Leaf) HeadBounds() (lower, upper []byte) {
	first, last := l.Tokens()
	return tokenBounds(AppendSpacePrefix(nil, l.Table, SpaceHeads), first, last)
}

// LeafContent is what a leaf holds in canonical form. Replicas with equal Sum and
// Keys hold the same.
type LeafContent struct {
	Sum   Digest // of the keys' digests: a sum modulo 2^128, so in any order
	Keys  uint64 // that say something
	Bytes uint64 // of all keys and fragments as they are stored here; not compared
	// Oldest: a horizon from there on changes Sum; Never if none does. Expires:
	// values of cells have expired from there on; Never if none do. Not compared.
	Oldest, Expires int64
	// Dropped is how many of its columns the table had lost when this was hashed. Not compared.
	Dropped uint64
	// Summed says that the content comes from the sums of sealed runs, which count a row once for each
	// run that has it. It may then differ from the content of an equal leaf. Not compared.
	Summed bool
}

// Equal reports whether two replicas' leaves hold the same.
func (c *LeafContent) Equal(o *LeafContent) bool { return c.Sum == o.Sum && c.Keys == o.Keys }

// Add adds the digest of a key.
func (c *LeafContent) Add(sum Digest) {
	low, carry := bits.Add64(binary.BigEndian.Uint64(c.Sum[8:]), binary.BigEndian.Uint64(sum[8:]), 0)
	high, _ := bits.Add64(binary.BigEndian.Uint64(c.Sum[:]), binary.BigEndian.Uint64(sum[:]), carry)
	binary.BigEndian.PutUint64(c.Sum[:], high)
	binary.BigEndian.PutUint64(c.Sum[8:], low)
	c.Keys++
}

// Join adds what other keys of the leaf hold.
func (c *LeafContent) Join(o *LeafContent) {
	keys := c.Keys + o.Keys
	c.Add(o.Sum)
	c.Keys, c.Bytes = keys, c.Bytes+o.Bytes
	c.Oldest, c.Expires = min(c.Oldest, o.Oldest), min(c.Expires, o.Expires)
}

// LeafState is a leaf as its replica knows it.
type LeafState struct {
	Leaf
	LeafContent      // if Clean
	Clean       bool // nothing was written since the content was hashed
	Recent      bool // something was written in this period of settling or the last
}

// LeafCut is a leaf that was hashed since the cut that its ticket stands for.
type LeafCut struct {
	Leaf
	LeafContent
	Ticket uint64
}
