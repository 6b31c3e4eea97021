package record

import "slices"

// PurgeForm says what may go of stored data: Canon's Horizon, Expired, Dropped and Kept, and rows
// as if their partitions had been deleted at Deleted, in Unix seconds; 0: they were not.
type PurgeForm struct {
	Horizon, Expired, Deleted int64
	Dropped                   Columns
	Kept                      Kept
}

// Purged counts what a purge has dropped.
type Purged struct{ Keys, Bytes int }

// PurgeHead appends what is left of a stored head in a form that means the same as
// the head at the horizon: nothing, if nothing is. Until the rows that its
// deletions hide are gone, a replica must keep it as it was. The errors are
// ErrPoison and ErrCorrupt.
func (c *Canon) PurgeHead(dst, fragment []byte) ([]byte, error) {
	d := &c.digester
	d.Reset()
	if err := c.takeHead(fragment); err != nil || d.head.IsZero() {
		return dst, err
	}
	d.hashes = d.hashes[:0]
	c.shrinkExpired(&d.head.Static)
	return d.head.Append(dst), nil
}

// PurgeRow appends what is left of a stored row behind the head, without what the
// head hides and the horizon has passed: nothing, if nothing is. The errors are
// ErrPoison and ErrCorrupt.
func (c *Canon) PurgeRow(dst, suffix, fragment []byte) ([]byte, error) {
	if isLarge(fragment, largeCells) && c.asStored(suffix, fragment) {
		return append(dst, fragment...), nil
	}
	d := &c.digester
	if err := c.takeRow(suffix, fragment); err != nil || d.row.IsZero() {
		return dst, err
	}
	if !c.Purgeable {
		return append(dst, fragment...), nil
	}
	d.hashes = d.hashes[:0]
	c.shrinkExpired(&d.row)
	return d.row.Append(dst), nil
}

// HeadDeleted returns a head as if its partition had been deleted besides, with all that
// was written in a second or before. The errors are ErrPoison and ErrCorrupt.
func HeadDeleted(fragment []byte, seconds int64) ([]byte, error) {
	var h Head
	if len(fragment) > 0 {
		if err := DecodeHead(fragment, &h); err != nil {
			return nil, err
		}
	}
	h.Deletion.Timestamp = max(h.Deletion.Timestamp, (seconds+1)*1e6-1)
	return h.Append(nil), nil
}

// takeHead decodes a head and drops what does not count.
func (c *Canon) takeHead(fragment []byte) error {
	h := &c.digester.head
	if err := DecodeHead(fragment, h); err != nil {
		return err
	}
	before := h.parts()
	h.Static.hide(h.StaticShadow())
	c.purgeHead()
	c.purgeRow(&h.Static)
	c.Purgeable = h.parts() < before || c.holdsExpired(&h.Static)
	return nil
}

// takeRow decodes a row behind the head and drops what does not count.
func (c *Canon) takeRow(suffix, fragment []byte) error {
	r := &c.digester.row
	if err := DecodeRow(fragment, r); err != nil {
		return err
	}
	c.reduceRow(suffix, r)
	return nil
}

// reduceRow drops what does not count of a row behind the head.
func (c *Canon) reduceRow(suffix []byte, r *Row) {
	if r.hasOtherVersions() {
		c.reduceVersions(suffix, r)
		return
	}
	before := r.parts()
	r.hide(c.digester.head.ShadowAt(suffix))
	c.purgeRow(r)
	c.Purgeable = r.parts() < before || c.holdsExpired(r)
}

// purgeHead drops the deletions that the horizon has passed. They hide rows
// all the same (SetHead), for as long as some replica has them.
func (c *Canon) purgeHead() {
	if c.Horizon <= 0 || c.Kept == KeptAll {
		return
	}
	h := &c.digester.head
	if h.Deletion.Seconds <= c.Horizon {
		h.Deletion = Deletion{}
	}
	if c.Kept == KeptNone {
		h.Ranges = slices.DeleteFunc(h.Ranges, func(r RangeTombstone) bool { return r.Deletion.Seconds <= c.Horizon })
	}
}

// purgeRow drops the deletions and the expired data that the horizon has passed, and the
// cells of dropped columns.
func (c *Canon) purgeRow(r *Row) {
	c.Dropped.Strip(r)
	if c.Horizon <= 0 || c.Kept != KeptNone {
		return
	}
	if r.Deletion.Seconds <= c.Horizon {
		r.Deletion = Deletion{}
	}
	if r.Liveness.TTL > 0 && r.Liveness.Expiry <= c.Horizon {
		r.Liveness = Liveness{}
	}
	r.Cells = slices.DeleteFunc(r.Cells, func(cell Cell) bool {
		return cell.rank() != plain && cell.Expiry <= c.Horizon
	})
}

// shrinkable reports whether a cell's value can go up to its hash, once expired.
func (c *Cell) shrinkable() bool {
	return c.rank() == expiring && !c.Hashed && len(c.Value) > hashSize
}

func (c *Canon) shrinks(cell *Cell) bool { return cell.shrinkable() && cell.Expiry <= c.Expired }

func (c *Canon) holdsExpired(r *Row) bool {
	return c.Expired > 0 && slices.ContainsFunc(r.Cells, func(cell Cell) bool { return c.shrinks(&cell) })
}

func (c *Canon) shrinkExpired(r *Row) {
	if c.Expired <= 0 {
		return
	}
	for i := range r.Cells {
		if cell := &r.Cells[i]; c.shrinks(cell) {
			c.digester.shrinkCell(cell)
		}
	}
}

// parts counts what the row says.
func (r *Row) parts() int {
	n := len(r.Cells)
	if !r.Liveness.IsZero() {
		n++
	}
	if !r.Deletion.IsZero() {
		n++
	}
	return n
}

func (h *Head) parts() int {
	n := len(h.Ranges) + h.Static.parts()
	if !h.Deletion.IsZero() {
		n++
	}
	return n
}

// Frees reports whether an encoded head or row only deletes: in time it frees more
// than it takes.
func Frees(space Space, fragment []byte) bool {
	if space == SpaceHeads {
		var h Head
		return DecodeHead(fragment, &h) == nil && h.Static.deletes() && !h.IsZero()
	}
	if space == SpacePaxos {
		return false // a promise is a tombstone, but deletes nothing
	}
	if len(fragment) > 1 && fragment[1]&rowLive != 0 {
		return false // most rows
	}
	if hasLiveCell(fragment) {
		return false // most updates
	}
	var r Row
	return DecodeRow(fragment, &r) == nil && r.deletes() && !r.IsZero()
}

// hasLiveCell reports whether an encoded row has a cell that is no tombstone. It allocates nothing.
func hasLiveCell(fragment []byte) bool {
	var markers Row
	base, left, rest, err := markers.takeStart(fragment)
	for ; err == nil && left > 0; left-- {
		var c Cell
		rest, err = c.take(rest, base)
		if err == nil && !c.Tombstone {
			return true
		}
	}
	return false
}

// deletes reports whether nothing in the row is alive.
func (r *Row) deletes() bool {
	return r.Liveness.IsZero() && !slices.ContainsFunc(r.Cells, func(c Cell) bool { return !c.Tombstone })
}
