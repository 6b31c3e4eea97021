package logql

import (
	"math/bits"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// This file has what cells do for approx_count_distinct: each cell has a set of its values.

// setBytes is the memory of an empty set.
const setBytes = 32

// growSet changes the set of a cell by so many samples.
func (c *Cells) growSet(index uint32, samples uint64, grow func(*distinctSet)) bool {
	size := 0
	if int(index) == len(c.sets) {
		c.sets = append(c.sets, distinctSet{})
		size += setBytes
	}
	s := &c.sets[index]
	size -= s.Bytes()
	grow(s)
	c.cells[index].count += samples
	return c.charge(size + s.Bytes())
}

// mergeSet reads the set of a cell with so many samples.
func (c *Cells) mergeSet(d *varint.Reader, index uint32, samples uint64) error {
	other := readDistinctSet(d)
	if d.Failed() {
		return ErrMalformed
	}
	c.growSet(index, samples, func(s *distinctSet) { s.Merge(other) })
	return c.Err()
}

// distinctSeries computes the points of one series.
//
// A set cannot be subtracted, and the two stacks of slide would keep a sketch for each cell in the window.
// So the points are halved, again and again, and a cell joins the union of each largest part that it
// covers. That needs one union for each level, and two merges of a cell for each level.
type distinctSeries struct {
	*evaluation
	of     *Cells
	points []Point
}

func (e *evaluation) distinctCounts(c *Cells, cells []cell) ([]Point, error) {
	first, last := cells[0].id.bucket.first, cells[len(cells)-1].id.bucket.last
	levels := 1 + bits.Len16(last-first)
	e.windowBytes = max(e.windowBytes, levels*sketchBytes)
	s := distinctSeries{evaluation: e, of: c}
	err := s.add(first, last, distinctSet{}, cells)
	return s.points, err
}

// add appends the points from first to last. Each has the values of a union, and those of the cells that cover it.
func (s *distinctSeries) add(first, last uint16, union distinctSet, cells []cell) error {
	var partly []cell
	owned := false
	for _, cell := range cells {
		switch b := cell.id.bucket; {
		case b.last < first, b.first > last:
		case b.first > first, b.last < last:
			partly = append(partly, cell)
		default:
			if !owned {
				union, owned = union.Clone(), true
			}
			union.Merge(s.of.sets[s.of.indexOf(cell.id)])
		}
	}
	if len(partly) == 0 {
		s.addEqual(first, last, union.Count())
		return s.proceed() // an estimate takes long enough to look for the query's end
	}
	middle := first + (last-first)/2
	if err := s.add(first, middle, union, partly); err != nil {
		return err
	}
	return s.add(middle+1, last, union, partly)
}

func (s *distinctSeries) addEqual(first, last uint16, count uint64) {
	if count == 0 {
		return
	}
	for point := int(first); point <= int(last); point++ {
		s.points = append(s.points, Point{s.grid.time(point), float64(count)})
	}
}
