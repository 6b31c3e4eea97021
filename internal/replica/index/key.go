package index

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The keys of an index:
//
//	prefix   = table u32 | space | column u16 | target u8
//	state    = prefix
//	entry    = prefix | window u32 | term | position
//	position = token | partition key | [suffix], as in the key of a row
//
// The window is 0 unless the position is that of a row in a windowed table. In a term each zero
// byte is followed by 0xff, and 0x00 0x01 ends it, so terms of any length keep their order.
const (
	space record.Space = 4

	prefixSize = 4 + 1 + 2 + 1
	termOffset = prefixSize + 4

	// termMax is where terms are cut. Longer values that begin alike share a term.
	termMax = 256

	partitionOffset = 8 + 2 // in a position: the token, and the length of the partition key
)

// termEnd ends a term. Alone it is the wildcard: the term of rows that every query has to read.
var termEnd = []byte{0, 1}

// IsKey reports whether a storage key belongs to an index.
func IsKey(key []byte) bool {
	table, ok := record.KeyTable(key)
	return ok && table != 0 && record.Space(key[4]) == space
}

// index is the entries of one column and target, which several schema.Index may share.
type index struct {
	table  *schema.TableView
	column *schema.Column
	target schema.IndexTarget
	prefix []byte
}

func newIndex(t *schema.TableView, x schema.Index) *index {
	prefix := record.AppendSpacePrefix(make([]byte, 0, prefixSize), t.ID, space)
	prefix = append(binary.BigEndian.AppendUint16(prefix, x.Column), byte(x.Target))
	return &index{table: t, column: t.Column(x.Column), target: x.Target, prefix: prefix}
}

// indexesOf lists the indexes of some tables, in the order of their keys.
func indexesOf(tables ...*schema.TableView) (all []*index) {
	for _, t := range tables {
		for _, x := range t.Indexes {
			all = append(all, newIndex(t, x))
		}
	}
	slices.SortFunc(all, func(a, b *index) int { return bytes.Compare(a.prefix, b.prefix) })
	return slices.CompactFunc(all, (*index).is)
}

func (x *index) is(o *index) bool { return bytes.Equal(x.prefix, o.prefix) }

// ofRows reports whether entries name rows. Those of static and partition key columns name partitions.
func (x *index) ofRows() bool {
	return x.column.Role == schema.Regular || x.column.Role == schema.Clustering
}

// span is all keys of the index.
func (x *index) span() storage.Span {
	upper := bytes.Clone(x.prefix)
	upper[prefixSize-1]++
	return storage.Span{Lower: x.prefix, Upper: upper}
}

func (x *index) appendWindow(dst []byte, window uint32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, x.prefix...), window)
}

// appendTerm appends the form that a term has in entries.
func appendTerm(dst, term []byte) []byte {
	for _, b := range term[:min(len(term), termMax)] {
		dst = append(dst, b)
		if b == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, termEnd...)
}

// afterTerm changes bytes that end with a term into a bound above all entries of that term.
func afterTerm(b []byte) []byte {
	b[len(b)-1]++
	return b
}

// entry is the key of an entry.
type entry struct {
	key            []byte
	positionOffset int
}

func parseEntry(key []byte) (entry, error) {
	n := bytes.Index(key[min(len(key), termOffset):], termEnd)
	e := entry{key: key, positionOffset: termOffset + n + len(termEnd)}
	if n < 0 || len(e.position()) < partitionOffset || len(e.position()) < partitionSize(e.position()) {
		return entry{}, record.ErrCorrupt
	}
	return e, nil
}

func (e entry) term() []byte     { return e.key[termOffset:e.positionOffset] }
func (e entry) position() []byte { return e.key[e.positionOffset:] }

// partitionSize is the length of a position without its suffix.
func partitionSize(position []byte) int {
	return partitionOffset + int(binary.BigEndian.Uint16(position[partitionOffset-2:]))
}

func tokenOf(position []byte) token.Token {
	return token.FromOrdinal(binary.BigEndian.Uint64(position))
}

// appendRowKey appends the key of the row at a position. ok is false if the table can have no such row.
func appendRowKey(dst []byte, t *schema.TableView, position []byte) (key []byte, ok bool) {
	n := partitionSize(position)
	key, err := t.Shape.AppendRowKey(dst, tokenOf(position), position[partitionOffset:n], position[n:])
	window, windowed := record.KeyWindow(key)
	return key, err == nil && (!windowed || window >= t.Floor)
}

// partitionSpan is the keys of a partition's rows in one window.
func partitionSpan(t *schema.TableView, window uint32, partition []byte) storage.Span {
	upper := append(t.Shape.AppendPartitionPrefix(nil, window, tokenOf(partition), partition[partitionOffset:]), 0xff)
	return storage.Span{Lower: upper[: len(upper)-1 : len(upper)-1], Upper: upper}
}

// windowsOf lists the windows in which a table may have rows of a span, in the order of those rows.
func windowsOf(engine *storage.Engine, t *schema.TableView, span record.Span) []uint32 {
	if !t.Windowed() {
		return []uint32{0}
	}
	first, last := t.Shape.WindowBounds(span.Start, span.End)
	windows := slices.DeleteFunc(engine.Windows(t.ID), func(w uint32) bool { return w < max(first, t.Floor) || w > last })
	if t.Shape.Clustering[0].Desc {
		slices.Reverse(windows)
	}
	return windows
}
