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
	amongRanges   = 0
	amongCells    = 1
	amongVersions = 2 // a timestamp follows; see versionPiece

	partBytes = 48 // the most that a cell or range takes besides its byte strings
)

// Piece cuts about so many bytes out of a fragment, and at least one part. from is nil for the
// first piece, and next is nil after the last. The errors are ErrPoison and ErrCorrupt.
func Piece(space Space, fragment, from []byte, most int) (piece, next []byte, err error) {
	if from == nil && len(fragment) <= most {
		return fragment, nil, nil
	}
	if space != SpaceHeads && isLarge(fragment, largeCells) {
		return largePiece(fragment, from, most)
	}
	h, err := decodeWhole(space, fragment)
	if err != nil {
		return nil, nil, err
	}
	piece, next = h.piece(space, from, most)
	return piece, next, nil
}

// Pieces returns all pieces of a fragment, which it decodes once; a loop over Piece would
// decode it for each. The errors are ErrPoison and ErrCorrupt.
func Pieces(space Space, fragment []byte, most int) (pieces [][]byte, err error) {
	if len(fragment) <= most {
		return [][]byte{fragment}, nil
	}
	h, err := decodeWhole(space, fragment)
	if err != nil {
		return nil, err
	}
	for from := []byte(nil); pieces == nil || from != nil; {
		var piece []byte
		piece, from = h.piece(space, from, most)
		pieces = append(pieces, piece)
	}
	return pieces, nil
}

// decodeWhole decodes a head, or a row as the static row of one.
func decodeWhole(space Space, fragment []byte) (h Head, err error) {
	if space == SpaceHeads {
		err = DecodeHead(fragment, &h)
	} else {
		err = DecodeRow(fragment, &h.Static)
	}
	return h, err
}

// piece encodes one piece, and leaves the head as it is.
func (h *Head) piece(space Space, from []byte, most int) (piece, next []byte) {
	if space != SpaceHeads && h.Static.HasVersions() {
		return h.Static.versionPiece(from, most)
	}
	part := *h
	part.skipTo(from)
	next = part.keepFirst(most)
	if space == SpaceHeads {
		return part.Append(nil), next
	}
	return part.Static.Append(nil), next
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
