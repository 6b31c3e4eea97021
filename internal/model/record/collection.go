package record

import (
	"encoding/binary"
	"sort"

	"github.com/dunlindb/dunlin/internal/model/shard"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// A column whose type is not frozen has a cell for each part, and these are in the order of their paths:
//
//	        path                      value
//	set     the element               none
//	map     the key                   the value
//	list    when it was put in        the element
//	UDT     the number of the field   the field
//
// A counter has a cell for each shard: see package shard.

// AppendPath appends the path of a set's element or a map's key. It is never empty.
func AppendPath(dst []byte, keyType *types.Type, key []byte) []byte {
	return keyType.AppendKey(dst, notNull(key), false)
}

// AppendFieldPath appends the path of a field of a user-defined type; the first is 0.
func AppendFieldPath(dst []byte, field int) []byte {
	return binary.BigEndian.AppendUint16(dst, uint16(field))
}

func notNull(value []byte) []byte {
	if value == nil {
		return []byte{}
	}
	return value
}

// CellsOf returns the cells of a column, of a row that was decoded or merged.
func (r *Row) CellsOf(column uint16) []Cell {
	from := sort.Search(len(r.Cells), func(i int) bool { return r.Cells[i].Column >= column })
	to := from + sort.Search(len(r.Cells)-from, func(i int) bool { return r.Cells[from+i].Column > column })
	return r.Cells[from:to:to]
}

// Value returns a column of a row that Visible has reduced: nil if it has no cell. What
// was written by a newer definition of the type, and t has no place for, is left out.
func (r *Row) Value(column uint16, t *types.Type) []byte {
	cells := r.CellsOf(column)
	switch {
	case len(cells) == 0:
		return nil
	case t.Kind == types.KindCounter:
		var sum int64
		for i := range cells {
			sum += shard.Decode(cells[i].Value).Total
		}
		return types.FromInt64(t, sum)
	case !t.MultiCell():
		return notNull(cells[0].Value)
	case t.IsCollection():
		return t.Join(elements(cells, t))
	}
	fields := make([][]byte, len(t.Of))
	for i := range cells {
		if c := &cells[i]; len(c.Path) == 2 && int(binary.BigEndian.Uint16(c.Path)) < len(fields) {
			fields[binary.BigEndian.Uint16(c.Path)] = notNull(c.Value)
		}
	}
	return t.Join(fields)
}

func elements(cells []Cell, t *types.Type) [][]byte {
	parts := make([][]byte, 0, len(cells)*len(t.Of))
	var keys []byte // one after the other
	for i := range cells {
		if t.Kind != types.KindList {
			more, _, ok := t.Of[0].TakeKey(keys, cells[i].Path, false)
			if !ok {
				continue
			}
			parts, keys = append(parts, more[len(keys):]), more
		}
		if t.Kind != types.KindSet {
			parts = append(parts, notNull(cells[i].Value))
		}
	}
	return parts
}
