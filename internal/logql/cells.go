package logql

import (
	"math"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/quantile"
)

// Cells are the partial results of a metric: one summary of samples for each series and bucket.
// They serve one goroutine.
type Cells struct {
	program *Program
	buckets buckets

	series []cellSeries
	byKey  map[string]uint32 // indexes into series
	cells  []cell
	byID   cellIndex
	recent uint32 // the series of the last sample

	// A function may keep one of these, by the index of the cell.
	positions  []position
	sets       []distinctSet
	histograms []quantile.Histogram
	fineBins   int // how many more bins the histograms have than their coarsest forms

	bytes   int  // without fineBins
	earlier int  // bytes of the query's other cells
	full    bool // a limit was reached, and samples are missing
}

type cellSeries struct {
	key    string // see appendKey
	recent uint32 // the cell of the series' last sample
}

type cellID struct {
	series uint32
	bucket bucket
}

type cell struct {
	id cellID
	partial
}

// The memory of a cell and of a series, with their map entries and without the key.
const (
	cellBytes   = 56
	seriesBytes = 64
)

// The usual encoding of a cell, and of its value.
const (
	encodedCellBytes  = 6
	encodedValueBytes = 8
)

// NewCells returns empty cells for a metric program and a valid grid.
func NewCells(p *Program, g Grid) *Cells {
	b := newBuckets(g, p.window, p.offset)
	return &Cells{program: p, buckets: b, byKey: map[string]uint32{}, byID: cellIndex{stride: 2 * b.points}}
}

// ShareLimit counts the cells of the query's previous program, and of those before it, toward MaxCellBytes.
func (c *Cells) ShareLimit(previous *Cells) { c.earlier = previous.earlier + previous.bytes }

// Bytes estimates the cells' memory. Their encoding is smaller, apart from a few bytes of header.
func (c *Cells) Bytes() int { return c.bytes + c.fineBins*quantile.BinBytes }

// EncodedBytes estimates the size of the cells' encoding.
func (c *Cells) EncodedBytes() int {
	size := encodedCellBytes
	if c.program.function.sample != sampleOne {
		size += encodedValueBytes
	}
	return c.bytes - len(c.cells)*(cellBytes-size) + c.fineBins*(1+encodedValueBytes)
}

// Len returns the number of cells.
func (c *Cells) Len() int { return len(c.cells) }

// Err returns a *LimitError if the cells have reached a limit, and have therefore lost samples.
func (c *Cells) Err() error {
	if !c.full {
		return nil
	}
	return LimitErrorf("the query needs more than %d partial results or %d MiB for them: "+
		"group by fewer labels, as in sum by (type) (…), or use a longer step", MaxCells, MaxCellBytes>>20)
}

// add merges samples into their cell. For a quantile or a distinct count, p must be one sample.
// Only first_over_time and last_over_time need the position of the event.
func (c *Cells) add(key []byte, b bucket, p partial, at position) bool {
	index, ok := c.find(key, b)
	return ok && c.addTo(index, p, at)
}

// addTo is add for a cell that exists.
func (c *Cells) addTo(index uint32, p partial, at position) bool {
	f := c.program.function
	switch {
	case f.ordered():
		return c.addOrdered(index, p, at)
	case f.distinct:
		return c.growSet(index, 1, func(s *distinctSet) { s.Add(p.value) })
	case f.quantile:
		// A label such as 1e999 is infinite. Its sample only carries the event's error to Evaluate.
		finite := min(max(p.value, -math.MaxFloat64), math.MaxFloat64)
		return c.addBin(index, quantile.Sample(finite), 0)
	}
	target := &c.cells[index]
	target.partial = f.reducer.merge(target.partial, p)
	return true
}

// find returns the index of a cell, which may be new and empty. It fails at a limit. Successive
// events mostly share the series or the bucket, so it tries the recent ones before the maps.
func (c *Cells) find(key []byte, b bucket) (index uint32, ok bool) {
	if c.full {
		return 0, false
	}
	if len(c.series) == 0 || c.series[c.recent].key != string(key) {
		index, ok := c.byKey[string(key)]
		if !ok {
			return c.addSeries(string(key), b)
		}
		c.recent = index
	}
	s, id := &c.series[c.recent], cellID{c.recent, b}
	if c.cells[s.recent].id != id {
		if index, ok = c.cellOf(id); !ok {
			return 0, false
		}
		s.recent = index
	}
	return s.recent, true
}

// cellOf is find for a series that exists.
func (c *Cells) cellOf(id cellID) (index uint32, ok bool) {
	if index, ok = c.byID.find(c.cells, id); ok {
		return index, true
	}
	if c.full || !c.reserve(cellBytes) {
		return 0, false
	}
	return c.addCell(id), true
}

// indexOf returns the index of a cell that exists.
func (c *Cells) indexOf(id cellID) uint32 {
	index, _ := c.byID.find(c.cells, id)
	return index
}

func (c *Cells) addSeries(key string, b bucket) (index uint32, ok bool) {
	if !c.reserve(len(key) + seriesBytes + cellBytes) {
		return 0, false
	}
	c.recent = uint32(len(c.series))
	c.byKey[key], c.series = c.recent, append(c.series, cellSeries{key: key})
	return c.addCell(cellID{c.recent, b}), true
}

func (c *Cells) addCell(id cellID) uint32 {
	index := uint32(len(c.cells))
	c.series[id.series].recent = index
	c.cells = append(c.cells, cell{id: id})
	c.byID.addLast(c.cells)
	return index
}

// reserve makes room for one more cell.
func (c *Cells) reserve(size int) bool {
	if len(c.cells) >= MaxCells {
		c.full = true
		return false
	}
	return c.charge(size)
}

// charge counts memory, unless that would exceed the limit.
func (c *Cells) charge(size int) bool {
	if c.earlier+c.bytes+size > MaxCellBytes {
		c.full = true
		return false
	}
	c.bytes += size
	return true
}

// seriesCells are the cells of one series, in the order of time.
type seriesCells struct {
	key   string
	cells []cell
}

// sorted returns the cells by series, in the order of the keys.
func (c *Cells) sorted() []seriesCells {
	cells := c.ordered()
	all := make([]seriesCells, 0, len(c.series))
	for run := range runs(cells, func(a, b cell) bool { return a.id.series == b.id.series }) {
		all = append(all, seriesCells{c.series[run[0].id.series].key, run})
	}
	slices.SortFunc(all, func(a, b seriesCells) int { return strings.Compare(a.key, b.key) })
	return all
}

// ordered returns the cells by the index of their series, and then by time.
//
// Each round orders its cells, and a longer chart has both more rounds and more cells in each. So a
// chart's cells are not sorted, but put into a table with a place for each possible cell.
func (c *Cells) ordered() []cell {
	const placesPerCell = 16
	stride := c.byID.stride
	places := uint64(len(c.series)) * stride
	if places > placesPerCell*uint64(len(c.cells)) {
		return c.orderedBySort()
	}
	table := make([]uint32, places) // the index of a cell plus 1
	for i, cell := range c.cells {
		table[uint64(cell.id.series)*stride+cell.id.bucket.number()] = uint32(i) + 1
	}
	cells := make([]cell, 0, len(c.cells))
	for _, place := range table {
		if place > 0 {
			cells = append(cells, c.cells[place-1])
		}
	}
	return cells
}

func (c *Cells) orderedBySort() []cell {
	// Integers sort several times faster than cells with a comparison.
	const indexBits, bucketBits = 24, 16 // MaxCells and maxGridPoints leave room
	order := make([]uint64, len(c.cells))
	for i, cell := range c.cells {
		order[i] = (uint64(cell.id.series)<<bucketBits|cell.id.bucket.number())<<indexBits | uint64(i)
	}
	slices.Sort(order)
	cells := make([]cell, len(order))
	for i, packed := range order {
		cells[i] = c.cells[packed&(1<<indexBits-1)]
	}
	return cells
}
