package record

import (
	"bytes"
	"encoding/binary"
	"sort"
)

// A write has a bounded size, but what writes add up to in one row or head has not. That travels
// in pieces: fragments whose merge is the whole. Where a piece begins is a suffix among the range
// deletions, or a column and path among the cells. So nothing is skipped if the fragment
// changes between two pieces, but what has changed.
const (
	amongRanges = 0
	amongCells  = 1

	partBytes = 48 // the most that a cell or range takes besides its byte strings
)

// Piece cuts about so many bytes out of a fragment, and at least one part. from is nil for the
// first piece, and next is nil after the last. The errors are ErrPoison and ErrCorrupt.
func Piece(space Space, fragment, from []byte, most int) (piece, next []byte, err error) {
	if from == nil && len(fragment) <= most {
		return fragment, nil, nil
	}
	var h Head
	if space == SpaceHeads {
		err = DecodeHead(fragment, &h)
	} else {
		err = DecodeRow(fragment, &h.Static)
	}
	if err != nil {
		return nil, nil, err
	}
	h.skipTo(from)
	if next = h.keepFirst(most); space == SpaceHeads {
		return h.Append(nil), next, nil
	}
	return h.Static.Append(nil), next, nil
}

func rangePosition(suffix []byte) []byte { return append([]byte{amongRanges}, suffix...) }

func (c *Cell) position() []byte {
	return append(binary.BigEndian.AppendUint16([]byte{amongCells}, c.Column), c.Path...)
}

// skipTo drops the ranges and cells before a position.
func (h *Head) skipTo(from []byte) {
	if len(from) > 0 && from[0] == amongCells {
		h.Ranges = nil
	}
	ranges, cells := h.Ranges, h.Static.Cells
	h.Ranges = ranges[sort.Search(len(ranges), func(i int) bool {
		return ranges[i].End == nil || bytes.Compare(rangePosition(ranges[i].End), from) > 0
	}):]
	h.Static.Cells = cells[sort.Search(len(cells), func(i int) bool { return bytes.Compare(cells[i].position(), from) >= 0 }):]
}

// keepFirst drops the ranges and cells beyond so many bytes, and returns where those begin.
func (h *Head) keepFirst(room int) (next []byte) {
	for i, r := range h.Ranges {
		if room -= partBytes + len(r.Start) + len(r.End); room < 0 && i > 0 {
			h.Ranges, h.Static.Cells = h.Ranges[:i], nil
			return rangePosition(r.Start)
		}
	}
	for i, c := range h.Static.Cells {
		if room -= partBytes + len(c.Path) + len(c.Value); room < 0 && len(h.Ranges)+i > 0 {
			h.Static.Cells = h.Static.Cells[:i]
			return c.position()
		}
	}
	return nil
}
