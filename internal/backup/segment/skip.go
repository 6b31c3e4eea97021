package segment

import (
	"maps"
	"slices"
)

// Recorded is, for some windows of a segment, the sum of all rows that earlier backups have stored
// in the token ranges that the segment touches. Replicas have sums only of whole ranges, so it
// includes the rows of neighboring segments.
type Recorded map[uint32]Sum

// Visibility is what hides rows without changing the sums of replicas.
type Visibility struct {
	Now     int64  // in Unix seconds
	Floor   uint32 // the table's first window after its retention cutoff
	Dropped int    // how many columns the table has lost
}

// Candidates returns the windows that need no read if the replicas' sums equal the recorded ones, in
// ascending order. A layer that has to be stored again needs all its rows, so its windows are not
// among them.
func Candidates(layers []Layer, recorded Recorded, v Visibility) []uint32 {
	windows := map[uint32]bool{}
	for i := range layers {
		for _, g := range layers[i].Groups() {
			if _, ok := recorded[g.Window]; ok && g.Window != staticWindow {
				windows[g.Window] = true
			}
		}
	}
	for i := range layers {
		if layers[i].outdated(v) {
			for _, g := range layers[i].Groups() {
				delete(windows, g.Window)
			}
		}
	}
	return slices.Sorted(maps.Keys(windows))
}

// outdated reports whether a layer's chunk cannot be kept, whatever the replicas have.
func (l *Layer) outdated(v Visibility) bool {
	c := l.Content
	if c == nil || len(l.Sum) == 0 {
		return true
	}
	expired := c.Expires != 0 && c.Expires <= v.Now
	retired := slices.ContainsFunc(c.Groups, func(g Group) bool { return g.Window != staticWindow && g.Window < v.Floor })
	return expired || retired || c.Dropped != v.Dropped
}

// skips reports whether the builder gets no rows of a group's window.
func (b *Builder) skips(g Group) bool {
	_, found := slices.BinarySearch(b.opts.Skipped, g.Window)
	return found
}

// hasSkippedRows reports whether a previous layer has rows that the builder does not get.
func (b *Builder) hasSkippedRows(previous *Layer) bool {
	return slices.ContainsFunc(previous.Groups(), b.skips)
}

// complete compares the rows that were read of a part with those that a previous layer has outside
// the skipped windows. If they are equal, the part becomes that whole layer.
func (b *Builder) complete(p *Part, previous *Layer) (equal bool) {
	read := b.contentOf(p, b.opts.Span)
	if read == nil || !slices.Equal(read.Groups, slices.DeleteFunc(slices.Clone(previous.Groups()), b.skips)) {
		return false
	}
	p.Layer = *previous
	for _, g := range previous.Groups() {
		if b.skips(g) {
			p.Skipped.Rows += g.Rows
			p.Skipped.Bytes += g.Bytes
		}
	}
	p.Count += p.Skipped.Rows
	p.Bytes += p.Skipped.Bytes
	return true
}

// Volume is an amount of rows.
type Volume struct {
	Rows  int `json:"rows"`
	Bytes int `json:"bytes"` // uncompressed
}

// Whole reports whether a result of Finish has all rows of the skipped windows. If it has not, it
// must be discarded, and the span read again without skipping: a chunk is kept whole or not at all.
func (b *Builder) Whole(parts []Part, end Key) bool {
	if len(b.opts.Skipped) > 0 && end != nil {
		return false // the kept chunks may have rows beyond the end
	}
	for i := range b.opts.Previous {
		kept := slices.ContainsFunc(parts, func(p Part) bool { return p.Kept == i })
		if !kept && b.hasSkippedRows(&b.opts.Previous[i]) {
			return false
		}
	}
	return true
}
