package index

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/storage"
)

// This file says which terms a fragment has, and which a condition asks for. A term is the
// byte-comparable form of a value (types.AppendKey), so equal values have equal terms.

// appendValue appends the term of a value, which is not cut yet.
func appendValue(dst []byte, t *types.Type, value []byte) []byte {
	switch {
	case value == nil:
		value = []byte{} // an empty cell is not null
	case t.IsText() || t.Kind == types.KindBlob:
		value = value[:min(len(value), termMax)] // the rest could not change the first termMax bytes
	}
	return t.AppendKey(dst, value, false)
}

// fragment is a decoded write, or what is stored of a row or partition header.
type fragment struct {
	key  record.Key
	row  record.Row // of a header: its static row
	err  error      // why it could not be decoded
	term []byte     // scratch
}

func (f *fragment) decode(key record.Key, value []byte) {
	f.key = key
	if key.Space != record.SpaceHeads {
		f.err = record.DecodeRow(value, &f.row)
		return
	}
	var head record.Head
	f.err = record.DecodeHead(value, &head)
	f.row = head.Static
}

// concerns reports whether the keys of a space can have terms of the index.
func (x *index) concerns(s record.Space) bool {
	if s == record.SpaceHeads {
		return !x.ofRows()
	}
	return s == x.table.Shape.Space() && x.column.Role != schema.Static
}

// hasValue reports whether a cell can ever be shown. One that has expired counts until it is
// purged: this node's clock does not decide what others see.
func hasValue(c record.Cell) bool { return !c.Tombstone && !c.Hashed }

// terms calls yield with each term that the fragment has in an index, valid until yield returns.
func (f *fragment) terms(x *index, yield func(term []byte)) error {
	if f.err != nil {
		return f.err
	}
	if x.column.IsKey() {
		return f.keyTerm(x, yield)
	}
	t := x.column.Type
	for _, c := range f.row.CellsOf(x.column.ID) {
		switch {
		case !hasValue(c):
			continue
		case x.target == schema.IndexWhole:
			f.term = appendValue(f.term[:0], t, c.Value)
		case x.target == schema.IndexKeys || t.Kind == types.KindSet:
			f.term = append(f.term[:0], c.Path...)
		case x.target == schema.IndexEntries:
			f.term = appendValue(append(f.term[:0], c.Path...), t.Of[1], c.Value)
		default:
			f.term = appendValue(f.term[:0], t.Of[len(t.Of)-1], c.Value)
		}
		yield(f.term)
	}
	return nil
}

func (f *fragment) keyTerm(x *index, yield func(term []byte)) (err error) {
	var values [][]byte
	switch {
	case x.column.Role == schema.Partition:
		values, err = record.DecodeCompositeKey(f.key.Partition)
	case f.row.Liveness.IsZero() && !slices.ContainsFunc(f.row.Cells, hasValue):
		return nil
	default:
		values, err = x.table.Shape.DecodeSuffix(f.key.Suffix)
	}
	if err != nil || x.column.Position >= len(values) {
		return record.ErrCorrupt
	}
	f.term = appendValue(f.term[:0], x.column.Type, values[x.column.Position])
	yield(f.term)
	return nil
}

// termSpan is the terms that a query wants, in the form that they have in entries.
type termSpan struct {
	storage.Span
	single bool // Lower is its only term
}

func singleTerm(term []byte) termSpan {
	lower := appendTerm(nil, term)
	return termSpan{Span: storage.Span{Lower: lower, Upper: afterTerm(bytes.Clone(lower))}, single: true}
}

// wanted returns the terms of all rows that may meet some conditions: one, or the bounds of a range.
func (x *index) wanted(conditions []wire.Condition) []termSpan {
	spans := []termSpan{singleTerm(nil)} // the wildcard
	t, c := x.column.Type, conditions[0]
	for _, operand := range c.Values {
		switch schema.Op(c.Op) {
		case schema.Equal, schema.In:
			spans = append(spans, singleTerm(appendValue(nil, t, operand)))
		case schema.Contains:
			spans = append(spans, singleTerm(appendValue(nil, t.Of[len(t.Of)-1], operand)))
		case schema.ContainsKey:
			spans = append(spans, singleTerm(appendValue(nil, t.Of[0], operand)))
		case schema.Entry:
			spans = append(spans, singleTerm(appendValue(record.AppendPath(nil, t.Of[0], c.Key), t.Of[1], operand)))
		default:
			return append(spans, x.between(conditions))
		}
	}
	return spans
}

func (x *index) between(bounds []wire.Condition) termSpan {
	all := storage.Span{Lower: singleTerm(nil).Upper, Upper: []byte{0xff}}
	for _, c := range bounds {
		if len(c.Values) != 1 {
			continue
		}
		term := appendValue(nil, x.column.Type, c.Values[0])
		at, cut := singleTerm(term), len(term) >= termMax // a cut term stands for values on both sides
		allowed := all
		switch op := schema.Op(c.Op); {
		case op == schema.Greater && !cut:
			allowed.Lower = at.Upper
		case op == schema.Greater, op == schema.GreaterOrEqual:
			allowed.Lower = at.Lower
		case op == schema.Less && !cut:
			allowed.Upper = at.Lower
		case op == schema.Less, op == schema.LessOrEqual:
			allowed.Upper = at.Upper
		}
		all = all.Both(allowed)
	}
	return termSpan{Span: all}
}
