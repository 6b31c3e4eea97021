package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/format/varint"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The records of leaves lie below all tables, whose ids begin at 1. A leaf's
// record is a version, its state and, of a clean leaf, its content.
const (
	leafPrefix    = "\x00\x00\x00\x00leaf/"
	leafPrefixEnd = "\x00\x00\x00\x00leaf0" // '0' follows '/'
	leafComplete  = "\x00\x00\x00\x00leaves complete"

	leafVersion = 3
	leafDirty   = 0
	leafClean   = 1
	leafSummed  = 2 // clean, by the sums of sealed runs

	// expiringRecord is dirty, and has no garbage before the Unix second that follows it.
	expiringRecord = string(rune(leafVersion)) + string(rune(leafDirty)) + "\x02"
)

var (
	dirtyRecord = []byte{leafVersion, leafDirty}
	plainRecord = []byte{leafVersion, leafDirty, 1} // dirty, and known to have no garbage
)

func appendLeafKey(dst []byte, l record.Leaf) []byte { return l.Append(append(dst, leafPrefix...)) }

func appendCleanRecord(dst []byte, c *record.LeafContent) []byte {
	state := byte(leafClean)
	if c.Summed {
		state = leafSummed
	}
	dst = append(append(dst, leafVersion, state), c.Sum[:]...)
	dst = binary.AppendUvarint(dst, c.Keys)
	dst = binary.AppendUvarint(dst, c.Bytes)
	dst = binary.AppendVarint(binary.AppendVarint(dst, c.Oldest), c.Expires)
	if c.Dropped > 0 {
		dst = binary.AppendUvarint(dst, c.Dropped)
	}
	return dst
}

// parseCleanRecord reads the content of a clean leaf. false: it is dirty, or
// another version has written it, which comes to the same.
func parseCleanRecord(b []byte) (c record.LeafContent, clean bool) {
	if len(b) < 2+len(c.Sum) || b[0] != leafVersion || b[1] != leafClean && b[1] != leafSummed {
		return c, false
	}
	c.Summed = b[1] == leafSummed
	in := varint.NewReader(b[2+copy(c.Sum[:], b[2:]):])
	c.Keys = in.Uvarint()
	c.Bytes = in.Uvarint()
	c.Oldest = in.Varint()
	c.Expires = in.Varint()
	if in.Len() > 0 { // the record may end before this field
		c.Dropped = in.Uvarint()
	}
	return c, in.Done()
}

// outdated reports whether a column was dropped since a clean leaf was hashed.
func outdated(v *schema.View, s *record.LeafState) bool {
	if v == nil {
		return false
	}
	t := v.Table(s.Table)
	return t != nil && uint64(len(t.Dropped)) != s.Dropped
}

// LeafRange tells of a range, at the cost of two loads, how often the records of
// its leaves have changed since the start, and how many leaves are dirty. A write
// that was acknowledged before is in both.
func (r *Replica) LeafRange(id token.RangeID) (changes uint64, dirty int) {
	m := &r.leaves[id]
	changes = m.changes.Load()
	return changes, int(m.dirty.Load())
}

// Leaves lists the leaves of a range that have rows, in order, as of one moment. The
// committers do not wait for it.
func (r *Replica) Leaves(_ context.Context, id token.RangeID) (states []record.LeafState, err error) {
	lower, upper := appendLeafKey(nil, record.Leaf{Range: id}), []byte(leafPrefixEnd)
	if id+1 < token.Ranges {
		upper = appendLeafKey(nil, record.Leaf{Range: id + 1})
	}
	cursor, err := r.engine.Cursor(lower, upper)
	if err != nil {
		return nil, fmt.Errorf("replica: list leaves of range %d: %w", id, err)
	}
	marks := r.committers[r.engine.CommitterOf(id)].marks
	for ok := cursor.Seek(lower); ok; ok = cursor.Next() {
		leaf, err := record.ParseLeaf(cursor.Key()[len(leafPrefix):])
		if err != nil {
			continue // it is found again at the next start
		}
		value, err := cursor.Value()
		if err != nil {
			return nil, errors.Join(err, cursor.Close())
		}
		s := record.LeafState{Leaf: leaf, Recent: marks.wasWritten(leaf)}
		if s.LeafContent, s.Clean = parseCleanRecord(value); s.Clean && outdated(r.views.adopted.Load(), &s) {
			s.Oldest = 0 // it looks different at any horizon, and so is purged and hashed again
		}
		states = append(states, s)
	}
	return states, errors.Join(cursor.Err(), cursor.Close())
}

// CutLeaf begins a hash of a leaf. Whoever reads the leaf after it sees all that
// was written before; what is written later makes KeepLeaves refuse the ticket.
func (r *Replica) CutLeaf(ctx context.Context, l record.Leaf) (ticket uint64, err error) {
	c := r.engine.CommitterOf(l.Range)
	err = r.engine.Between(ctx, c, func() error {
		ticket = r.committers[c].marks.cut(l)
		return nil
	})
	return ticket, err
}

// CopyLeaves begins to copy leaves of one range, but for those that have rows: what groups
// with the ticket as Copy bring does not count as written since.
func (r *Replica) CopyLeaves(ctx context.Context, leaves []record.Leaf) (ticket uint64, err error) {
	c := r.engine.CommitterOf(leaves[0].Range)
	err = r.engine.Between(ctx, c, func() error {
		ticket = r.committers[c].marks.copy(leaves)
		return nil
	})
	return ticket, err
}

// KeepLeaves records leaves as clean that were read whole since their cuts, except
// those that were written since, and returns how many it recorded.
func (r *Replica) KeepLeaves(ctx context.Context, cuts []record.LeafCut) (kept int, err error) {
	return r.keepLeaves(ctx, deferrable, cuts)
}

// keepLeaves is KeepLeaves with a chosen urgency.
func (r *Replica) keepLeaves(ctx context.Context, u urgency, cuts []record.LeafCut) (kept int, err error) {
	var total atomic.Int64
	for c := range r.committers {
		var own []record.LeafCut
		for i := range cuts {
			if r.engine.CommitterOf(cuts[i].Range) == c {
				own = append(own, cuts[i])
			}
		}
		if len(own) == 0 {
			continue
		}
		err = errors.Join(err, r.stageAs(ctx, u, c, func(b *storage.Batch, m *marks) {
			for i := range own {
				if m.keep(b, &own[i]) {
					total.Add(1)
				}
			}
		}))
	}
	return int(total.Load()), err
}

// RotateLeaves begins a new period of settling: LeafState.Recent is true of what
// was written since the call before the last.
func (r *Replica) RotateLeaves(ctx context.Context) error {
	for c := range r.committers {
		err := r.engine.Between(ctx, c, func() error {
			r.committers[c].marks.rotate()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// urgency says whether a full disk or overload may refuse a change of marks.
type urgency int

const (
	deferrable urgency = iota // a background job tries again
	essential                 // the adoption of a view waits for it, and so does the start of the node
)

// markItem stages changes of a committer's marks. It is a storage.Item.
type markItem struct {
	marks   *marks
	run     func(*storage.Batch, *marks)
	urgency urgency
	changed []token.RangeID
	done    chan error
}

// Bytes is about the size of a few records.
func (i *markItem) Bytes() int { return 1 << 10 }

// Reclaims lets marks be written on a disk that refuses even deletes: deleted rows are dropped when
// their leaf is hashed, which needs a mark.
func (i *markItem) Reclaims() {}

// Essential reports whether the item is written however full the disk and the queue are.
func (i *markItem) Essential() bool { return i.urgency == essential }

// Stage runs on the committer's goroutine.
func (i *markItem) Stage(b *storage.Batch) {
	if i.marks.broken.Swap(false) {
		i.marks.repeat(b)
	}
	i.run(b, i.marks)
	i.changed = i.marks.takeChanged()
}

// Done hears that the records are on disk.
func (i *markItem) Done(err error) {
	if err != nil {
		i.marks.broken.Store(true)
	}
	i.marks.ranges.settled(i.changed)
	i.done <- err
}

// stage changes a committer's marks and waits until that is on disk.
func (r *Replica) stage(ctx context.Context, committer int, run func(*storage.Batch, *marks)) error {
	return r.stageAs(ctx, deferrable, committer, run)
}

// stageAs is stage with a chosen urgency.
func (r *Replica) stageAs(ctx context.Context, u urgency, committer int, run func(*storage.Batch, *marks)) error {
	item := &markItem{marks: r.committers[committer].marks, run: run, urgency: u, done: make(chan error, 1)}
	if err := r.engine.Submit(committer, item); err != nil {
		return err
	}
	select {
	case err := <-item.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// loadLeaves reads the records of all leaves. In a store that was written without
// them, it looks for the leaves and marks each dirty. Nothing is applied yet.
func (r *Replica) loadLeaves(ctx context.Context) error {
	whole, err := r.readLeaves()
	if err != nil {
		return err
	}
	end := []byte(leafComplete + "\x00")
	cursor, err := r.engine.Cursor([]byte(leafComplete), end)
	if err != nil {
		return err
	}
	found := cursor.Seek([]byte(leafComplete))
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil || found && whole {
		return err
	}
	if err := r.discoverLeaves(ctx); err != nil {
		return err
	}
	return r.stage(ctx, 0, func(b *storage.Batch, _ *marks) { b.Set([]byte(leafComplete), []byte{leafVersion}) })
}

// readLeaves reads the records; whole is false if there are some of another version.
func (r *Replica) readLeaves() (whole bool, err error) {
	cursor, err := r.engine.Cursor([]byte(leafPrefix), []byte(leafPrefixEnd))
	if err != nil {
		return false, err
	}
	whole = true
	for ok := cursor.Seek([]byte(leafPrefix)); ok; ok = cursor.Next() {
		leaf, err := record.ParseLeaf(cursor.Key()[len(leafPrefix):])
		if err != nil {
			whole = false
			continue
		}
		value, err := cursor.Value()
		if err != nil {
			return false, errors.Join(err, cursor.Close())
		}
		content, clean := parseCleanRecord(value)
		m := r.committers[r.engine.CommitterOf(leaf.Range)].marks
		s := m.set(leaf)
		m.know(s, leaf.Range)
		lower, _ := leaf.Bounds()
		r.engine.NoteWindow(lower)
		if clean {
			s.loaded(leaf.Range, garbageIn(&content))
			continue
		}
		s.loaded(leaf.Range, garbageInDirty(value))
		s.dirty.put(leaf.Range)
		r.leaves[leaf.Range].dirty.Add(1)
	}
	return whole, errors.Join(cursor.Err(), cursor.Close())
}

// discoverLeaves seeks from leaf to leaf through all rows.
func (r *Replica) discoverLeaves(ctx context.Context) error {
	found := make([][]record.Leaf, len(r.committers))
	first := record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
	cursor, err := r.engine.Cursor(first, nil)
	if err != nil {
		return err
	}
	for ok := cursor.Seek(first); ok; {
		leaf, whole := record.LeafOf(cursor.Key())
		if !whole {
			ok = cursor.Next()
			continue
		}
		c := r.engine.CommitterOf(leaf.Range)
		found[c] = append(found[c], leaf)
		_, upper := leaf.Bounds()
		ok = cursor.Seek(upper)
	}
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil {
		return err
	}
	for c, leaves := range found {
		err := r.stage(ctx, c, func(b *storage.Batch, m *marks) {
			for _, l := range leaves {
				m.addGarbage(b, m.set(l), l.Range)
				m.touch(b, m.set(l), l.Range)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
