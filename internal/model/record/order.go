package record

import "slices"

// NewestIn returns the greatest timestamp of an encoded row, without decoding it into memory. For bytes that
// are no row, it returns that of the part that can be read.
func NewestIn(fragment []byte) int64 {
	var markers Row
	base, left, rest, err := markers.takeStart(fragment)
	newest := max(base, markers.Deletion.Timestamp)
	for ; err == nil && left > 0; left-- {
		var c Cell
		rest, err = c.take(rest, base)
		newest = max(newest, c.Timestamp)
	}
	return newest
}

// SupersededIn returns the timestamp that a write must exceed to take full effect, or 0 if it has done so.
// r is the write's fragment, stored is the row after the merge with it, and shadow is the Head.ShadowAt.
//
// Anything newer in the row counts, even in a column that the write leaves alone. With an equal timestamp,
// only what differs from the write counts, so a retry is not superseded by its own first attempt.
func (r *Row) SupersededIn(stored *Row, shadow int64) int64 {
	own := r.Newest()
	if newest := max(stored.Newest(), shadow); newest > own {
		return newest
	}
	deleted := shadow == own || (stored.Deletion.Timestamp == own && r.Deletion.IsZero())
	if deleted && !r.deletes() {
		return own
	}
	if stored.HasVersions() {
		s := stored.split()
		if r.HasVersions() && s.tiesAt(own) {
			return own
		}
		stored = &s.base
	}
	if r.HasVersions() {
		return 0
	}
	ties := func(c Cell) bool { return c.Timestamp == own && c.Column != PlaceColumn }
	if slices.ContainsFunc(stored.Beyond(r).Cells, ties) {
		return own
	}
	return 0
}

// AppendLater appends an encoded row or head whose timestamps are all later by the same amount. Expiry times and
// deletion times stay. A restricted version withdraws its earlier self. The errors are ErrPoison and ErrCorrupt.
func AppendLater(dst []byte, space Space, fragment []byte, by int64) ([]byte, error) {
	if space != SpaceHeads {
		var r Row
		if err := DecodeRow(fragment, &r); err != nil {
			return dst, err
		}
		r.postpone(by)
		return r.Append(dst), nil
	}
	var h Head
	if err := DecodeHead(fragment, &h); err != nil {
		return dst, err
	}
	h.Deletion.postpone(by)
	for i := range h.Ranges {
		h.Ranges[i].Deletion.postpone(by)
	}
	h.Static.postpone(by)
	return h.Append(dst), nil
}

func (r *Row) postpone(by int64) {
	if r.HasVersions() {
		r.postponeVersion(by)
		return
	}
	if l := r.Liveness; !l.IsZero() {
		r.Liveness = Live(l.Timestamp+by, l.TTL, l.Expiry)
	}
	r.Deletion.postpone(by)
	for i := range r.Cells {
		r.Cells[i].Timestamp += by
	}
}

func (d *Deletion) postpone(by int64) {
	if !d.IsZero() {
		d.Timestamp += by
	}
}
