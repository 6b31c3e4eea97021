package logql

import (
	"math"
	"time"
)

// This file is a tally's loop for the most common metric: a count whose range is its step, in whole seconds.
//
// In a pack of many streams, nearly each row has another bucket than the row before. The general loop then
// spends most of its time on a long division and on the hash table of the cells.

// placesMax limits Tally.places, which then has room for 6 series of Grafana's finest chart.
const placesMax = 6 * maxGridPoints

// countsChart reports whether countChart can serve the tally.
func (t *Tally) countsChart() bool {
	b := &t.cells.buckets
	fits := b.step/uint64(time.Second)*b.points <= math.MaxUint32
	return t.cells.program.function.sample == sampleOne && b.wholeSeconds && b.window == b.step && fits
}

// countChart adds rows, given times that put them into their buckets.
func (t *Tally) countChart(rows, numbers []uint16, times []int64) error {
	c, outcomes := t.cells, t.outcomes
	b := &c.buckets
	step := uint32(b.step / uint64(time.Second))
	for i, row := range rows {
		o, at := &outcomes[numbers[row]], times[row]
		if o.kind == noSample || at < b.from || at >= b.to {
			continue
		}
		point := uint16(uint32((uint64(at)-b.origin)/uint64(time.Second)) / step)
		place := uint64(o.id.series)*b.points + uint64(point)
		if o.kind == sampled && place < uint64(len(t.places)) && t.places[place] > 0 {
			cell := &c.cells[t.places[place]-1]
			cell.count++
			cell.value++
			continue
		}
		t.cost += bucketCost
		if err := t.addRows(rows[i:i+1], numbers, bucket{point, point}, at); err != nil || c.full {
			return err
		}
		if o.kind == sampled {
			t.notePlace(o)
		}
	}
	return nil
}

// notePlace lets later rows find the cell of an outcome's last sample, if the table has room for its series.
func (t *Tally) notePlace(o *outcome) {
	points := int(t.cells.buckets.points)
	if int(o.id.series) >= placesMax/points {
		return
	}
	first := int(o.id.series) * points
	if missing := first + points - len(t.places); missing > 0 {
		t.places = append(t.places, make([]uint32, missing)...)
	}
	t.places[first+int(o.id.bucket.first)] = o.cell + 1
}
