package storage

import (
	"slices"

	"github.com/dunlindb/dunlin/record"
)

// trimmer leaves the cells of dropped columns out of what is read, so that replicas answer the
// same before and after they have purged them.
type trimmer struct {
	dropped func(column uint16) bool // nil: none is
	decoded record.Row
	encoded []byte
}

// row trims a fragment. The result is valid until the next call.
func (t *trimmer) row(fragment []byte) ([]byte, error) {
	if t.dropped == nil {
		return fragment, nil
	}
	if err := record.DecodeRow(fragment, &t.decoded); err != nil || !t.trim(&t.decoded) {
		return fragment, undecodable("row", err)
	}
	t.encoded = t.decoded.Append(t.encoded[:0])
	return t.encoded, nil
}

// appendHead appends what is left of a partition's head, if anything is.
func (t *trimmer) appendHead(dst, fragment []byte) ([]byte, error) {
	if t.dropped == nil {
		return append(dst, fragment...), nil
	}
	var h record.Head
	if err := record.DecodeHead(fragment, &h); err != nil {
		return dst, undecodable("partition head", err)
	}
	if t.trim(&h.Static); h.IsZero() {
		return dst, nil
	}
	return h.Append(dst), nil
}

func (t *trimmer) trim(r *record.Row) (less bool) {
	before := len(r.Cells)
	r.Cells = slices.DeleteFunc(r.Cells, func(c record.Cell) bool { return c.Column != record.PlaceColumn && t.dropped(c.Column) })
	return len(r.Cells) < before
}
