package record

import (
	"encoding/binary"
	"slices"
)

// Writes do not read, so nothing limits what they add up to in one row. A decoded cell takes
// several times its encoding: a map of 40 MB would take 180 MB for each copy. What a node does
// unasked (flushes, compactions, hashing and repair) therefore works on such rows in chunks.
const (
	// chunkCells is how many cells are decoded at once. It is more than placesMax, so the
	// first chunk has all places.
	chunkCells = 2048
	// largeCells is the number of cells from which a row is not decoded whole.
	largeCells = 128 << 10
)

// rowReader decodes a row chunk by chunk, and refuses what DecodeRow does.
type rowReader struct {
	markers Row // liveness and deletion
	base    int64
	left    int    // cells that are not decoded yet
	rest    []byte // their encoding
	checked []Cell // the last chunk, behind the earlier cells that it is checked against
	whole   []Cell // the last cell without a path, if there was one
}

func newRowReader(b []byte) (r rowReader, err error) {
	r.base, r.left, r.rest, err = r.markers.takeStart(b)
	return r, err
}

// isLarge reports whether an encoded row has so many cells, or more.
func isLarge(fragment []byte, cells int) bool {
	if len(fragment) < 3*cells {
		return false
	}
	r, err := newRowReader(fragment)
	return err == nil && r.left >= cells
}

// next returns the next cells, which the caller may change, until the next call.
func (r *rowReader) next() (cells []Cell, err error) {
	first := len(r.checked) == 0
	r.checked = r.context()
	from := len(r.checked)
	n := min(r.left, chunkCells)
	r.checked = slices.Grow(r.checked, 2*n)
	for range n {
		r.checked = append(r.checked, Cell{})
		c := &r.checked[len(r.checked)-1]
		if r.rest, err = c.take(r.rest, r.base); err != nil {
			return nil, err
		}
		if len(c.Path) == 0 {
			r.whole = append(r.whole[:0], *c)
		}
	}
	r.left -= n
	row := Row{Liveness: r.markers.Liveness, Deletion: r.markers.Deletion, Cells: r.checked}
	if first && row.base() != r.base || !row.canonical() || r.left == 0 && len(r.rest) > 0 {
		return nil, ErrCorrupt
	}
	return append(r.checked[len(r.checked):], r.checked[from:]...), nil
}

// context returns the cells so far that decide whether the next ones are canonical.
func (r *rowReader) context() []Cell {
	if len(r.checked) == 0 {
		return nil
	}
	last := r.checked[len(r.checked)-1]
	if len(last.Path) == 0 {
		return append(r.checked[:0], last)
	}
	return append(append(r.checked[:0], r.whole...), last)
}

// eachChunk shows f an encoded row as rows that have its liveness and deletion, and the next of
// its cells, until f returns false. The errors are ErrPoison and ErrCorrupt.
func eachChunk(fragment []byte, f func(chunk *Row) bool) error {
	r, err := newRowReader(fragment)
	for more := true; more && err == nil; {
		chunk := r.markers
		chunk.Cells, err = r.next()
		more = err == nil && f(&chunk) && r.left > 0
	}
	return err
}

// mergeEncoded merges two rows that are known to be decodable.
func mergeEncoded(a, b []byte) []byte {
	var readers [2]rowReader
	var waiting [2][]Cell // decoded, but not merged
	readers[0], _ = newRowReader(a)
	readers[1], _ = newRowReader(b)
	w := rowWriter{encoded: make([]byte, rowStartMax, rowStartMax+len(a)+len(b))}
	var merged Row
	var whole []Cell // the last merged cell without a path, which may hide later ones
	for more := true; more; {
		var last *Cell // up to here both rows are decoded; nil: to their ends
		for i := range readers {
			if len(waiting[i]) == 0 && readers[i].left > 0 {
				waiting[i], _ = readers[i].next()
			}
			if n := len(waiting[i]); readers[i].left > 0 && (last == nil || waiting[i][n-1].compare(last) < 0) {
				last = &waiting[i][n-1]
			}
		}
		more = last != nil
		merged.mergeMarkers(&readers[0].markers)
		merged.Cells = append(append(merged.Cells[:0], whole...), takeThrough(&waiting[0], last)...)
		other := readers[1].markers
		other.Cells = takeThrough(&waiting[1], last)
		MergeRow(&merged, &other)
		w.add(&merged, merged.Cells[len(whole):])
		for i := range merged.Cells {
			if len(merged.Cells[i].Path) == 0 {
				whole = append(whole[:0], merged.Cells[i])
			}
		}
	}
	return w.finish(&merged)
}

// takeThrough takes the cells up to and with last off a sorted list; all if last is nil.
func takeThrough(cells *[]Cell, last *Cell) (taken []Cell) {
	n := len(*cells)
	if last != nil {
		at, found := slices.BinarySearchFunc(*cells, last, func(c Cell, last *Cell) int { return c.compare(last) })
		n = at
		if found {
			n++
		}
	}
	taken = (*cells)[:n]
	*cells = (*cells)[n:]
	return taken
}

// rowStartMax is more than precedes the cells of an encoded row.
const rowStartMax = 8 * binary.MaxVarintLen64

// rowWriter encodes a row whose cells come in chunks. Their number precedes them, so it leaves
// room for the start of the row, and writes that last.
type rowWriter struct {
	encoded []byte
	base    int64
	cells   int
}

// add encodes the next cells, which are those of chunk unless some came before.
func (w *rowWriter) add(chunk *Row, cells []Cell) {
	if w.cells == 0 {
		w.base = chunk.base()
	}
	for i := range cells {
		w.encoded = cells[i].append(w.encoded, w.base)
	}
	w.cells += len(cells)
}

func (w *rowWriter) finish(markers *Row) []byte {
	start := markers.appendStart(nil, w.base, w.cells)
	row := w.encoded[rowStartMax-len(start):]
	copy(row, start)
	return row
}

// runs are large rows whose merge is put off. Each is more than twice the size of the next,
// so that together they are at most twice the largest, and a cell is merged only a few times.
type runs [][]byte

// push adds a decodable row, which must not change.
func (r runs) push(row []byte) runs {
	for len(r) > 0 && len(r[len(r)-1]) <= 2*len(row) {
		row = mergeEncoded(r[len(r)-1], row)
		r = slices.Delete(r, len(r)-1, len(r))
	}
	return append(r, row)
}

// merged returns the merge of the runs, of which there is at least one.
func (r runs) merged() []byte {
	row := r[len(r)-1]
	for _, larger := range slices.Backward(r[:len(r)-1]) {
		row = mergeEncoded(larger, row)
	}
	return row
}

// largePiece is Piece for a large row.
func largePiece(fragment, from []byte, most int) (piece, next []byte, err error) {
	var part Head
	room := most
	err = eachChunk(fragment, func(chunk *Row) bool {
		h := Head{Static: *chunk}
		h.skipTo(from)
		part.Static.mergeMarkers(chunk)
		part.Static.Cells = appendDoubling(part.Static.Cells, h.Static.Cells)
		for _, c := range h.Static.Cells {
			room -= partBytes + len(c.Path) + len(c.Value)
		}
		return room >= 0 || len(part.Static.Cells) < 2 // the cell that begins the next piece is needed
	})
	if err != nil {
		return nil, nil, err
	}
	piece, next = part.piece(SpaceRows, nil, most)
	return piece, next, nil
}

// asStored reports whether the canonical form of a large row is the row as it is stored, and if
// so notes its ages. Otherwise it has to be decoded whole.
func (c *Canon) asStored(suffix, fragment []byte) bool {
	oldest, expires := c.Oldest, c.Expires
	same := true
	err := eachChunk(fragment, func(chunk *Row) bool {
		c.reduceRow(suffix, chunk)
		c.ageRow(chunk)
		same = !c.Purgeable && !chunk.expires()
		return same
	})
	if err != nil || !same {
		c.Oldest, c.Expires = oldest, expires
		return false
	}
	return true
}
