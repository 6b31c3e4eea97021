package logql

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/logql/quantile"
)

// This file has what cells do for quantile_over_time: each cell has a histogram of its samples.
//
// Only the coarsest form of the histograms counts toward MaxCellBytes, so precision never fails a query.
// The finer bins have an allowance of their own, of which each cell gets an equal share. A share depends
// only on the number of cells, and a replica has no more cells than the coordinator. So a replica
// coarsens no histogram further than the coordinator would.

const (
	// histogramBytes is the memory of a histogram without bins.
	histogramBytes = 32

	// maxFineBins is the allowance of a program: 8 MiB.
	maxFineBins = 1 << 18
	// maxFineBinsOfCell keeps the insertion of a bin cheap.
	maxFineBinsOfCell = 512

	// encodedFine is no bin's number of samples.
	encodedFine = 0
)

// binsOfCell returns how many bins a histogram may have, unless it is the coarsest.
func (c *Cells) binsOfCell() int {
	return min(maxFineBins>>bits.Len(uint(len(c.histograms)-1)), maxFineBinsOfCell)
}

// addBin merges samples into the histogram of a cell. The bin is valid at the coarseness.
func (c *Cells) addBin(index uint32, b quantile.Bin, coarseness quantile.Coarseness) bool {
	size := 0
	if int(index) == len(c.histograms) {
		c.addHistogram()
		size += histogramBytes
	}
	h := &c.histograms[index]
	c.fineBins -= len(h.Bins)
	h.Coarsen(coarseness)
	if h.Add(b) {
		size += quantile.BinBytes
		c.fineBins--
	}
	h.Limit(c.binsOfCell())
	c.fineBins += len(h.Bins)
	c.cells[index].count += b.Count
	return c.charge(size)
}

// addHistogram adds an empty histogram, which may halve the share of the others.
func (c *Cells) addHistogram() {
	before := c.binsOfCell()
	c.histograms = append(c.histograms, quantile.Histogram{})
	share := c.binsOfCell()
	if share == before {
		return
	}
	for i := range c.histograms {
		h := &c.histograms[i]
		c.fineBins -= len(h.Bins)
		h.Limit(share)
		c.fineBins += len(h.Bins)
	}
}

func appendHistogram(dst []byte, h quantile.Histogram) []byte {
	if h.Coarseness < quantile.Coarsest {
		dst = append(dst, encodedFine, byte(h.Coarseness))
	}
	for _, b := range h.Bins {
		dst = binary.AppendUvarint(dst, b.Count)
		dst = appendFloat(dst, b.Min)
		if b.Count > 1 {
			dst = appendFloat(dst, b.Max)
		}
	}
	return dst
}

// mergeHistogram reads the bins of a cell with so many samples.
func (c *Cells) mergeHistogram(d *varint.Reader, index uint32, samples uint64) error {
	coarseness, room := quantile.Coarsest, math.MaxInt
	if d.Len() > 0 && d.Rest()[0] == encodedFine {
		d.Byte()
		coarseness, room = quantile.Coarseness(d.UpTo(uint64(quantile.Coarsest-1))), maxFineBinsOfCell
	}
	var previous quantile.Bin
	for ; samples > 0; room-- {
		b := quantile.Bin{Count: d.UpTo(samples), Min: readFloat(d)}
		b.Max = b.Min
		if b.Count > 1 {
			b.Max = readFloat(d)
		}
		ascends := previous.Count == 0 || previous.Before(b, coarseness)
		if d.Failed() || room == 0 || !b.Valid(coarseness) || !ascends {
			return ErrMalformed
		}
		if !c.addBin(index, b, coarseness) {
			return c.Err()
		}
		samples -= b.Count
		previous = b
	}
	return nil
}

// quantiles returns the points of one series. Cells that share no point have separate windows,
// since a window is as coarse as its coarsest histogram.
func (e *evaluation) quantiles(c *Cells, cells []cell) (points []Point, err error) {
	for len(cells) > 0 && err == nil {
		n := 1
		for n < len(cells) && cells[n].id.bucket.first <= cells[n-1].id.bucket.last {
			n++
		}
		points, err = e.slideQuantile(points, c, cells[:n])
		cells = cells[n:]
	}
	return points, err
}

// slideQuantile appends the points of some cells, as slide does for the other functions.
func (e *evaluation) slideQuantile(points []Point, c *Cells, cells []cell) ([]Point, error) {
	histograms := make([]quantile.Histogram, len(cells))
	size := 0
	for i := range cells {
		histograms[i] = c.histograms[c.indexOf(cells[i].id)]
		size += histogramBytes + len(histograms[i].Bins)*quantile.WindowBytes
	}
	e.windowBytes = max(e.windowBytes, size)
	if err := e.proceed(); err != nil {
		return nil, err
	}
	window := quantile.NewWindow(histograms)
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
