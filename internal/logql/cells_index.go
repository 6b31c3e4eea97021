package logql

import "math/bits"

// cellIndex finds cells by their ids. A count by columns does little else for an event, and this
// hash table with linear probing mostly finds a cell in the first slot that it tries.
type cellIndex struct {
	slots []uint32 // the index of a cell plus 1, or 0. Their number is a power of two, and most are 0
	shift uint8
	// stride is above the number of every bucket.
	stride uint64
}

const leastCellSlots = 64

// home returns the first slot to try. The cells of a chart get consecutive numbers, and a
// multiplication by 2⁶⁴/φ spreads such numbers with hardly a collision.
func (x *cellIndex) home(id cellID) int {
	return int((uint64(id.series)*x.stride + id.bucket.number()) * 0x9e3779b97f4a7c15 >> (x.shift & 63))
}

// find requires that the index has had a cell.
func (x *cellIndex) find(cells []cell, id cellID) (index uint32, ok bool) {
	for i := x.home(id); x.slots[i] != 0; i = (i + 1) & (len(x.slots) - 1) {
		if index = x.slots[i] - 1; cells[index].id == id {
			return index, true
		}
	}
	return 0, false
}

// addLast enters the last of the cells. The index has all the others.
func (x *cellIndex) addLast(cells []cell) {
	from := len(cells) - 1
	if 4*len(cells) > len(x.slots) {
		x.slots = make([]uint32, max(2*len(x.slots), leastCellSlots))
		x.shift = uint8(64 - bits.TrailingZeros(uint(len(x.slots))))
		from = 0
	}
	for index := from; index < len(cells); index++ {
		i := x.home(cells[index].id)
		for x.slots[i] != 0 {
			i = (i + 1) & (len(x.slots) - 1)
		}
		x.slots[i] = uint32(index) + 1
	}
}
