package storage

import "github.com/dunlindb/dunlin/internal/model/record"

// trimmer leaves the cells of dropped columns out of what is read, so that replicas answer the
// same before and after they have purged them.
type trimmer struct {
	dropped record.Columns
	decoded record.Row
	encoded []byte
}

// row trims a fragment. The result is valid until the next call.
func (t *trimmer) row(fragment []byte) ([]byte, error) {
	if len(t.dropped) == 0 {
		return fragment, nil
	}
	if err := record.DecodeRow(fragment, &t.decoded); err != nil {
		return nil, undecodable("row", err)
	}
	cells := len(t.decoded.Cells)
	if t.dropped.Strip(&t.decoded); len(t.decoded.Cells) == cells {
		return fragment, nil
	}
	t.encoded = t.decoded.Append(t.encoded[:0])
	return t.encoded, nil
}

// appendHead appends what is left of a partition's head, if anything is.
func (t *trimmer) appendHead(dst, fragment []byte) ([]byte, error) {
	if len(t.dropped) == 0 {
		return append(dst, fragment...), nil
	}
	var h record.Head
	if err := record.DecodeHead(fragment, &h); err != nil {
		return dst, undecodable("partition head", err)
	}
	if t.dropped.Strip(&h.Static); h.IsZero() {
		return dst, nil
	}
	return h.Append(dst), nil
}
