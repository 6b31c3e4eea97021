package logql

import (
	"cmp"
	"slices"
	"strings"
)

// Cells are the partial results of a metric: one summary of samples for each series and bucket.
// They serve one goroutine.
type Cells struct {
	program *Program
	buckets buckets

	series []cellSeries
	byKey  map[string]uint32 // indexes into series
	cells  []cell
	byID   map[cellID]uint32 // indexes into cells
	recent uint32            // the series of the last sample

	bytes   int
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

// NewCells returns empty cells for a metric program and a valid grid.
func NewCells(p *Program, g Grid) *Cells {
	return &Cells{program: p, buckets: newBuckets(g, p.window), byKey: map[string]uint32{}, byID: map[cellID]uint32{}}
}

// ShareLimit counts the cells of the query's previous program, and of those before it, toward MaxCellBytes.
func (c *Cells) ShareLimit(previous *Cells) { c.earlier = previous.earlier + previous.bytes }

// Bytes estimates the cells' memory. Their encoding is smaller, apart from a few bytes of header.
func (c *Cells) Bytes() int { return c.bytes }

// Reset removes all cells, and the error.
func (c *Cells) Reset() {
	clear(c.byKey)
	clear(c.byID)
	clear(c.series)
	c.series, c.cells = c.series[:0], c.cells[:0]
	c.recent, c.bytes, c.full = 0, 0, false
}

// Err returns a *LimitError if the cells have reached a limit, and have therefore lost samples.
func (c *Cells) Err() error {
	if !c.full {
		return nil
	}
	return limitErrorf("the query needs more than %d partial results or %d MiB for them: "+
		"group by fewer labels, as in sum by (type) (…), or use a longer step", MaxCells, MaxCellBytes>>20)
}

// add merges samples into their cell. Successive events mostly share the series or the bucket,
// so it tries the recent ones before the maps.
func (c *Cells) add(key []byte, b bucket, p partial) bool {
	if c.full {
		return false
	}
	if len(c.series) == 0 || c.series[c.recent].key != string(key) {
		index, ok := c.byKey[string(key)]
		if !ok {
			return c.addSeries(string(key), b, p)
		}
		c.recent = index
	}
	s, id := &c.series[c.recent], cellID{c.recent, b}
	if c.cells[s.recent].id != id {
		index, ok := c.byID[id]
		if !ok {
			return c.reserve(cellBytes) && c.addCell(id, p)
		}
		s.recent = index
	}
	target := &c.cells[s.recent]
	target.partial = c.program.function.reducer.merge(target.partial, p)
	return true
}

func (c *Cells) addSeries(key string, b bucket, p partial) bool {
	if !c.reserve(len(key) + seriesBytes + cellBytes) {
		return false
	}
	c.recent = uint32(len(c.series))
	c.byKey[key], c.series = c.recent, append(c.series, cellSeries{key: key})
	return c.addCell(cellID{c.recent, b}, p)
}

func (c *Cells) addCell(id cellID, p partial) bool {
	index := uint32(len(c.cells))
	c.byID[id], c.series[id.series].recent = index, index
	c.cells = append(c.cells, cell{id, p})
	return true
}

// reserve makes room for one more cell.
func (c *Cells) reserve(size int) bool {
	if len(c.cells) >= MaxCells || c.earlier+c.bytes+size > MaxCellBytes {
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
	cells := slices.Clone(c.cells)
	slices.SortFunc(cells, func(a, b cell) int {
		return cmp.Or(cmp.Compare(a.id.series, b.id.series), cmp.Compare(a.id.bucket.order(), b.id.bucket.order()))
	})
	all := make([]seriesCells, 0, len(c.series))
	for run := range runs(cells, func(a, b cell) bool { return a.id.series == b.id.series }) {
		all = append(all, seriesCells{c.series[run[0].id.series].key, run})
	}
	slices.SortFunc(all, func(a, b seriesCells) int { return strings.Compare(a.key, b.key) })
	return all
}
