package segment

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"maps"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// This file decides which layer gets which row.
//
// A row belongs to the first layer that has its window, and whose Newest is not below its timestamp. A
// layer without a Content has all windows. For example, with daily backups at 03:00 and late events:
//
//	window of day        1  2  3  4  5
//	backup of day 3      A  B  B              A, B: the first backup, cut between windows
//	backup of day 4      C  C  D  D           C: a few late events
//	backup of day 5      E  E  E  F  F
//
// When retention drops the window of day 1, only A, C and E lose rows. What is left of C and E is small,
// and becomes one layer. B, D and F keep their chunks.

const (
	// Shares limits a new layer with several windows to 1/Shares of its segment. That is the most that
	// a dropped window costs in each of its layers. Smaller layers would compress worse.
	Shares = 16

	// noLayer is the layer of a row that has none yet.
	noLayer = -1
)

// compare keeps the previous layers that are unchanged, and makes new ones of all other rows.
func (b *Builder) compare() (parts []Part, kept int) {
	previous := b.opts.Previous
	byWindow := b.layersByWindow()
	for n := range b.rows {
		b.rows[n].layer = b.firstLayer(&b.rows[n], byWindow, func(int) bool { return true })
	}
	isKept := make([]bool, len(previous))
	for i, p := range b.collect(0, len(previous)) {
		if b.unchanged(&p, &previous[i]) {
			p.Kept = i
			p.Newest = previous[i].Newest
			parts = append(parts, p)
			isKept[i] = true
		}
	}
	kept = len(parts)
	count := b.assignNew(byWindow, isKept, parts)
	for _, p := range b.collect(len(previous), count) {
		p.Newest = unusedTimestamp(parts, p.Newest)
		parts = append(parts, p)
	}
	slices.SortFunc(parts, func(a, b Part) int { return cmp.Compare(a.Newest, b.Newest) })
	return parts, kept
}

// layersByWindow returns a function that gives the previous layers with a window, in their order.
func (b *Builder) layersByWindow() func(window uint32) []int {
	known := map[uint32][]int{}
	return func(window uint32) []int {
		layers, found := known[window]
		if found {
			return layers
		}
		for i := range b.opts.Previous {
			l := &b.opts.Previous[i]
			hasWindow := slices.ContainsFunc(l.Groups(), func(g Group) bool { return g.Window == window })
			if hasWindow || l.Content == nil || !b.isWindowed() {
				layers = append(layers, i)
			}
		}
		known[window] = layers
		return layers
	}
}

// firstLayer returns the first of some previous layers that could have a row, or noLayer.
func (b *Builder) firstLayer(r *row, byWindow func(uint32) []int, among func(layer int) bool) int32 {
	for _, i := range byWindow(r.window) {
		if r.newest <= b.opts.Previous[i].Newest && among(i) {
			return int32(i)
		}
	}
	return noLayer
}

// LayerFinder returns a function that gives the stored layer to which a row belongs, or -1.
func LayerFinder(layers []Layer, shape *record.Shape) func(static bool, suffix []byte, newest int64) int {
	b := &Builder{opts: Options{Previous: layers, Shape: shape}}
	byWindow := b.layersByWindow()
	return func(static bool, suffix []byte, newest int64) int {
		r := row{newest: newest, window: staticWindow}
		if !static {
			r.window, _ = shape.WindowOf(suffix) // 0 in a table without windows
		}
		return int(b.firstLayer(&r, byWindow, func(int) bool { return true }))
	}
}

// unchanged reports whether a part has the rows of the previous layer to which they belong.
func (b *Builder) unchanged(p *Part, previous *Layer) bool {
	if b.hasSkippedRows(previous) {
		return b.complete(p, previous)
	}
	return p.Count > 0 && bytes.Equal(p.Sum, previous.Sum)
}

// cell is rows that go into the same new layer.
type cell struct {
	// class separates the rows that must not share a layer. It is a previous layer's index, or a constant below.
	class int32
	// position is where a class may be cut: the rows' window, or else their timestamp.
	position int64
}

const (
	classSettled = math.MaxInt32 - iota // written before the backup began
	classArriving
)

// assignNew gives each row outside the kept layers a new layer, and returns how many those are. Their
// numbers follow those of the previous layers.
func (b *Builder) assignNew(byWindow func(uint32) []int, isKept []bool, kept []Part) int {
	position := b.positions()
	cellOf := func(r *row) (c cell, isNew bool) {
		c = cell{class: classSettled, position: position(r)}
		switch {
		case r.layer != noLayer && isKept[r.layer]:
			return c, false
		case b.firstLayer(r, byWindow, func(i int) bool { return isKept[i] }) != noLayer:
			// With newer rows, the layer would follow the kept one, which would claim this row next time.
			c.class = r.layer
		case r.newest > b.opts.Started:
			c.class = classArriving
		}
		return c, true
	}
	sizes := map[cell]int{}
	for n := range b.rows {
		if c, isNew := cellOf(&b.rows[n]); isNew {
			sizes[c] += len(b.entry(n))
		}
	}
	total := len(b.entries)
	for i := range kept {
		total += kept[i].Skipped.Bytes
	}
	limit := total/Shares + 1
	layers, count := groupCells(sizes, limit)
	for count+len(kept) > MaxLayers && limit < total {
		limit *= 2
		layers, count = groupCells(sizes, limit)
	}
	for n := range b.rows {
		if c, isNew := cellOf(&b.rows[n]); isNew {
			b.rows[n].layer = int32(len(b.opts.Previous) + layers[c])
		}
	}
	return count
}

// positions says by what new layers are cut. Layers of one window each need their contents, or the next
// backup cannot tell them apart. Without those, timestamps are the next best: they mostly follow the windows.
func (b *Builder) positions() func(*row) int64 {
	switch {
	case !b.opts.Cut, !b.isWindowed():
		return func(*row) int64 { return 0 }
	case slices.ContainsFunc(b.opts.Previous, func(l Layer) bool { return l.Content == nil }):
		return func(r *row) int64 { return r.newest }
	}
	return func(r *row) int64 { return int64(r.window) }
}

// groupCells numbers the layers. A layer takes adjacent cells of one class while they fit a limit in bytes.
func groupCells(sizes map[cell]int, limit int) (layers map[cell]int, count int) {
	cells := slices.SortedFunc(maps.Keys(sizes), func(a, b cell) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.position, b.position))
	})
	layers = make(map[cell]int, len(cells))
	size := 0
	for i, c := range cells {
		if i == 0 || c.class != cells[i-1].class || size+sizes[c] > limit {
			count++
			size = 0
		}
		layers[c] = count - 1
		size += sizes[c]
	}
	return layers, count
}

// collect returns a part for each of some adjacent layer numbers.
func (b *Builder) collect(first, count int) []Part {
	parts := make([]Part, count)
	sums := make([]hash.Hash, count)
	for i := range parts {
		parts[i] = Part{Layer: Layer{Newest: math.MinInt64}, Kept: -1, builder: b, number: int32(first + i)}
		sums[i] = sha256.New()
		sums[i].Write(binary.BigEndian.AppendUint32(nil, b.opts.Table))
	}
	for n, r := range b.rows {
		i := int(r.layer) - first
		if i < 0 {
			continue
		}
		entry := b.entry(n)
		sums[i].Write(entry)
		b.did(entry)
		p := &parts[i]
		p.Newest = max(p.Newest, r.newest)
		p.Count++
		p.Bytes += len(entry)
	}
	for i := range parts {
		parts[i].Sum = sums[i].Sum(nil)[:sumSize]
	}
	return parts
}

// unusedTimestamp keeps two layers from having the same Newest, which CheckLayers refuses. One batch
// may have events of several windows. If the result wraps around, the layer is merely stored again.
func unusedTimestamp(parts []Part, newest int64) int64 {
	for slices.ContainsFunc(parts, func(p Part) bool { return p.Newest == newest }) {
		newest++
	}
	return newest
}
