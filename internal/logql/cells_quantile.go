package logql

import (
	"encoding/binary"
	"math"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/logql/quantile"
)

// This file has what cells do for quantile_over_time: each cell has a histogram of its samples.

// histogramBytes is the memory of a histogram without bins.
const histogramBytes = 24

// addBin merges samples into the histogram of a cell.
func (c *Cells) addBin(index uint32, b quantile.Bin) bool {
	size := 0
	if int(index) == len(c.histograms) {
		c.histograms = append(c.histograms, nil)
		size += histogramBytes
	}
	if c.histograms[index].Add(b) {
		size += quantile.BinBytes
	}
	c.cells[index].count += b.Count
	return c.charge(size)
}

func (c *Cells) histogram(id cellID) quantile.Histogram {
	index, _ := c.byID.find(c.cells, id)
	return c.histograms[index]
}

func appendHistogram(dst []byte, h quantile.Histogram) []byte {
	for _, b := range h {
		dst = binary.AppendUvarint(dst, b.Count)
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(b.Min))
		if b.Count > 1 {
			dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(b.Max))
		}
	}
	return dst
}

// mergeHistogram reads the bins of a cell with so many samples.
func (c *Cells) mergeHistogram(d *varint.Reader, index uint32, samples uint64) error {
	var previous quantile.Bin
	for samples > 0 {
		b := quantile.Bin{Count: d.UpTo(samples), Min: readFloat(d)}
		b.Max = b.Min
		if b.Count > 1 {
			b.Max = readFloat(d)
		}
		if d.Failed() || !b.Valid() || previous.Count > 0 && !previous.Before(b) {
			return ErrMalformed
		}
		if !c.addBin(index, b) {
			return c.Err()
		}
		samples -= b.Count
		previous = b
	}
	return nil
}

// slideQuantile returns the points of one series, as slide does for the other functions.
func (e *evaluation) slideQuantile(c *Cells, cells []cell) ([]Point, error) {
	histograms := make([]quantile.Histogram, len(cells))
	size := 0
	for i := range cells {
		histograms[i] = c.histogram(cells[i].id)
		size += histogramBytes + len(histograms[i])*quantile.WindowBytes
	}
	e.windowBytes = max(e.windowBytes, size)
	if err := e.proceed(); err != nil {
		return nil, err
	}
	window := quantile.NewWindow(histograms)
	var points []Point
	head, tail := 0, 0 // the window has cells[head:tail]
	for point := 0; head < len(cells); point++ {
		point = max(point, int(cells[head].id.bucket.first))
		for ; tail < len(cells) && int(cells[tail].id.bucket.first) <= point; tail++ {
			window.Push(histograms[tail])
		}
		points = append(points, Point{e.grid.time(point), window.Quantile(c.program.phi)})
		for ; head < tail && int(cells[head].id.bucket.last) <= point; head++ {
			window.Pop(histograms[head])
		}
	}
	return points, nil
}
