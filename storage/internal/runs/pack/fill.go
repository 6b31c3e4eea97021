package pack

import (
	"bytes"
	"sort"
)

// This file decides where packs end, and which ones a merge may keep as they are.

// When a pack is full. A read of one row decompresses the whole pack, and a larger pack
// compresses better; ADR 60 has the measurements.
const (
	fullSize = 24 << 10
	fullRows = 128
	// mixedStems is how many partitions make a pack mixed. Its rows have less in common,
	// so the compressor needs more of them.
	mixedStems = 4
)

// fullness is how much a pack has.
type fullness struct{ rows, size, stems int }

func (f fullness) mixed() bool { return f.stems >= mixedStems }

// reaches reports whether the pack has some quarters of the best size.
func (f fullness) reaches(quarters int) bool {
	size, rows := fullSize, fullRows
	if f.mixed() {
		size, rows = size*3/2, rows*3/2
	}
	return 4*f.size >= quarters*size || 4*f.rows >= quarters*rows
}

func (f fullness) full() bool { return f.reaches(4) }

// sufficient reports whether the pack compresses nearly as well as a full one.
func (f fullness) sufficient() bool { return f.reaches(3) }

// dense reports whether one partition is sufficient for the pack. Its rows in other runs are
// mostly earlier or later, so a merge seldom has a row to insert.
func (f fullness) dense() bool { return f.stems == 1 && f.sufficient() }

func (w *Writer) fullness() fullness { return fullness{len(w.rows), w.size, len(w.runs)} }

// from is the fullness of the rows from i on, if they are of one partition.
func (w *Writer) from(i int) fullness {
	return fullness{len(w.rows) - i, w.size - w.rows[i].end + w.rows[i].size, 1}
}

// Full reports that the pack has reached the best size for a level.
func (w *Writer) Full(level Level) bool {
	f := w.fullness()
	if level == Fast {
		f.stems = 1
	}
	return f.full()
}

// Sufficient reports that the pack would lose little by ending now.
func (w *Writer) Sufficient() bool { return w.fullness().sufficient() }

// Due returns how many rows should be finished before a key is added; 0: none.
//
// A dense partition gets packs of its own, all of which are sufficient. So a full pack of a few
// partitions waits until the last one has ended, or has enough further rows for another pack.
func (w *Writer) Due(next []byte, level Level) (rows int) {
	n := len(w.rows)
	if n == 0 {
		return 0
	}
	continued := bytes.HasPrefix(next, w.stem(n-1))
	switch {
	case !continued && w.from(n-int(w.runs[len(w.runs)-1])).dense():
		return n
	case !w.Full(level):
		return 0
	case !continued || w.fullness().mixed():
		return n
	}
	rows = 1 + sort.Search(n, func(i int) bool { return fullness{i + 1, w.rows[i].end, 1}.full() })
	if rows < n && !w.from(rows).sufficient() || rows == n && w.size < fullSize*2 {
		return 0
	}
	return rows
}

func (p *Pack) fullness() fullness { return fullness{len(p.rows), p.size, len(p.runs)} }

// Sufficient reports that packing the rows again with others would save little.
func (p *Pack) Sufficient() bool { return p.fullness().sufficient() }

// Dense reports that the pack is sufficient, and of one partition. Interim writes such a pack as
// Small does.
func (p *Pack) Dense() bool { return p.fullness().dense() }
