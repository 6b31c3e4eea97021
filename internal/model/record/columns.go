package record

import "slices"

// Columns are ids of columns, in order.
type Columns []uint16

// Has reports whether a column is among them.
func (c Columns) Has(id uint16) bool {
	_, found := slices.BinarySearch(c, id)
	return found
}

// ColumnBit is the bit that stands for a column in a set of 64 bits. Several columns share each.
func ColumnBit(id uint16) uint64 { return 1 << (id % 64) }

// Strip takes the cells of these columns out of a row, their deletions too.
func (c Columns) Strip(r *Row) {
	if len(c) > 0 {
		r.Cells = slices.DeleteFunc(r.Cells, func(cell Cell) bool { return c.Has(cell.Column) })
	}
}
