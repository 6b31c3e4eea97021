package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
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

// Leaves knows which Merkle leaves have rows, which of them are dirty, and the hashes of the others.
// Its methods are safe for concurrent use.
type Leaves struct {
	engine     *storage.Engine
	views      *views
	ranges     *rangeLeaves
	committers []*leafTracker // an element belongs to the committer's goroutine
}

func newLeaves(engine *storage.Engine, views *views) *Leaves {
	ls := &Leaves{engine: engine, views: views, ranges: &rangeLeaves{}}
	for range engine.Committers() {
		ls.committers = append(ls.committers, newLeafTracker(ls.ranges))
	}
	return ls
}

// Activity tells of a range, at the cost of two loads, how often the records of
// its leaves have changed since the start, and how many leaves are dirty. A write
// that was acknowledged before is in both.
func (ls *Leaves) Activity(id token.RangeID) (changes uint64, dirty int) {
	m := &ls.ranges[id]
	changes = m.changes.Load()
	return changes, int(m.dirty.count.Load())
}

// InRange lists the leaves of a range that have rows, in order, as of one moment. The
// committers do not wait for it.
func (ls *Leaves) InRange(_ context.Context, id token.RangeID) (states []record.LeafState, err error) {
	lower, upper := appendLeafKey(nil, record.Leaf{Range: id}), []byte(leafPrefixEnd)
	if id+1 < token.Ranges {
		upper = appendLeafKey(nil, record.Leaf{Range: id + 1})
	}
	cursor, err := ls.engine.Cursor(lower, upper)
	if err != nil {
		return nil, fmt.Errorf("replica: list leaves of range %d: %w", id, err)
	}
	tracker := ls.committers[ls.engine.CommitterOf(id)]
	for ok := cursor.Seek(lower); ok; ok = cursor.Next() {
		leaf, err := record.ParseLeaf(cursor.Key()[len(leafPrefix):])
		if err != nil {
			continue // it is found again at the next start
		}
		value, err := cursor.Value()
		if err != nil {
			return nil, errors.Join(err, cursor.Close())
		}
		s := record.LeafState{Leaf: leaf, Recent: tracker.wasWritten(leaf)}
		if s.LeafContent, s.Clean = parseCleanRecord(value); s.Clean && outdated(ls.views.adopted.Load(), &s) {
			s.Oldest = 0 // it looks different at any horizon, and so is purged and hashed again
		}
		states = append(states, s)
	}
	return states, errors.Join(cursor.Err(), cursor.Close())
}

// BeginHash begins the hashes of one or more leaves of one range. Whoever reads a leaf after it sees all
// that was written before; what is written later makes RecordHashes refuse the ticket for that leaf.
func (ls *Leaves) BeginHash(ctx context.Context, leaves ...record.Leaf) (ticket uint64, err error) {
	c := ls.engine.CommitterOf(leaves[0].Range)
	err = ls.engine.Between(ctx, c, func() error {
		ticket = ls.committers[c].beginHashes(leaves...)
		return nil
	})
	return ticket, err
}

// BeginCopy begins to copy leaves of one range, but for those that have rows: what groups
// with the ticket as Copy bring does not count as written since.
func (ls *Leaves) BeginCopy(ctx context.Context, leaves []record.Leaf) (ticket uint64, err error) {
	c := ls.engine.CommitterOf(leaves[0].Range)
	err = ls.engine.Between(ctx, c, func() error {
		ticket = ls.committers[c].beginCopy(leaves)
		return nil
	})
	return ticket, err
}

// RecordHashes records leaves as clean that were read whole since BeginHash, except
// those that were written since, and returns how many it recorded.
func (ls *Leaves) RecordHashes(ctx context.Context, cuts []record.LeafCut) (kept int, err error) {
	return ls.recordHashes(ctx, deferrable, cuts)
}

// recordHashes is RecordHashes with a chosen urgency.
func (ls *Leaves) recordHashes(ctx context.Context, u urgency, cuts []record.LeafCut) (kept int, err error) {
	var total atomic.Int64
	for c := range ls.committers {
		var own []record.LeafCut
		for i := range cuts {
			if ls.engine.CommitterOf(cuts[i].Range) == c {
				own = append(own, cuts[i])
			}
		}
		if len(own) == 0 {
			continue
		}
		err = errors.Join(err, ls.stageAs(ctx, u, c, func(b *storage.Batch, m *leafTracker) {
			for i := range own {
				if m.recordHash(b, &own[i]) {
					total.Add(1)
				}
			}
		}))
	}
	return int(total.Load()), err
}

// Rotate begins a new period of settling: LeafState.Recent is true of what
// was written since the call before the last.
func (ls *Leaves) Rotate(ctx context.Context) error {
	for c := range ls.committers {
		err := ls.engine.Between(ctx, c, func() error {
			ls.committers[c].rotate()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// urgency says whether a full disk or overload may refuse a change of leaves.
type urgency int

const (
	deferrable urgency = iota // a background job tries again
	essential                 // the adoption of a view waits for it, and so does the start of the node
)

// leafItem stages changes of a committer's leaves. It is a storage.Item.
type leafItem struct {
	tracker *leafTracker
	run     func(*storage.Batch, *leafTracker)
	urgency urgency
	changed []token.RangeID
	done    chan error
}

// Bytes is about the size of a few records.
func (i *leafItem) Bytes() int { return 1 << 10 }

// Reclaims lets the leaves' records be written on a disk that refuses even deletes: deleted rows are dropped when
// their leaf is hashed, which needs a record.
func (i *leafItem) Reclaims() {}

// Essential reports whether the item is written however full the disk and the queue are.
func (i *leafItem) Essential() bool { return i.urgency == essential }

// Stage runs on the committer's goroutine.
func (i *leafItem) Stage(b *storage.Batch) {
	if i.tracker.failed.Swap(false) {
		i.tracker.rewriteDirty(b)
	}
	i.run(b, i.tracker)
	i.changed = i.tracker.takeChanged()
}

// Done hears that the records are on disk.
func (i *leafItem) Done(err error) {
	if err != nil {
		i.tracker.failed.Store(true)
	}
	i.tracker.ranges.settled(i.changed)
	i.done <- err
}

// stage changes a committer's leaves and waits until that is on disk.
func (ls *Leaves) stage(ctx context.Context, committer int, run func(*storage.Batch, *leafTracker)) error {
	return ls.stageAs(ctx, deferrable, committer, run)
}

// stageAs is stage with a chosen urgency.
func (ls *Leaves) stageAs(ctx context.Context, u urgency, committer int, run func(*storage.Batch, *leafTracker)) error {
	item := &leafItem{tracker: ls.committers[committer], run: run, urgency: u, done: make(chan error, 1)}
	if err := ls.engine.Submit(committer, item); err != nil {
		return err
	}
	select {
	case err := <-item.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// load reads the records of all leaves. In a store that was written without
// them, it looks for the leaves and marks each dirty. Nothing is applied yet.
func (ls *Leaves) load(ctx context.Context) error {
	whole, err := ls.readRecords()
	if err != nil {
		return err
	}
	end := []byte(leafComplete + "\x00")
	cursor, err := ls.engine.Cursor([]byte(leafComplete), end)
	if err != nil {
		return err
	}
	found := cursor.Seek([]byte(leafComplete))
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil || found && whole {
		return err
	}
	if err := ls.discover(ctx); err != nil {
		return err
	}
	return ls.stage(ctx, 0, func(b *storage.Batch, _ *leafTracker) { b.Set([]byte(leafComplete), []byte{leafVersion}) })
}

// readRecords reads the records; whole is false if there are some of another version.
func (ls *Leaves) readRecords() (whole bool, err error) {
	cursor, err := ls.engine.Cursor([]byte(leafPrefix), []byte(leafPrefixEnd))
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
		m := ls.committers[ls.engine.CommitterOf(leaf.Range)]
		s := m.set(leaf)
		m.markKnown(s, leaf.Range)
		lower, _ := leaf.Bounds()
		ls.engine.NoteWindow(lower)
		if clean {
			s.loaded(leaf.Range, garbageIn(&content))
			continue
		}
		s.loaded(leaf.Range, garbageInDirty(value))
		s.dirty.put(leaf.Range)
		ls.ranges[leaf.Range].dirty.add(s)
	}
	return whole, errors.Join(cursor.Err(), cursor.Close())
}

// discover seeks from leaf to leaf through all rows.
func (ls *Leaves) discover(ctx context.Context) error {
	found := make([][]record.Leaf, len(ls.committers))
	first := record.AppendSpacePrefix(nil, 1, record.SpaceHeads)
	cursor, err := ls.engine.Cursor(first, nil)
	if err != nil {
		return err
	}
	for ok := cursor.Seek(first); ok; {
		leaf, whole := record.LeafOf(cursor.Key())
		if !whole {
			ok = cursor.Next()
			continue
		}
		c := ls.engine.CommitterOf(leaf.Range)
		found[c] = append(found[c], leaf)
		_, upper := leaf.Bounds()
		ok = cursor.Seek(upper)
	}
	if err := errors.Join(cursor.Err(), cursor.Close()); err != nil {
		return err
	}
	for c, leaves := range found {
		err := ls.stage(ctx, c, func(b *storage.Batch, m *leafTracker) {
			for _, l := range leaves {
				m.addGarbage(b, m.set(l), l.Range)
				m.markWritten(b, m.set(l), l.Range)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// All lists every leaf that has rows.
func (ls *Leaves) All(ctx context.Context) (all []record.Leaf, err error) {
	return ls.known(ctx, func(m *leafTracker) iter.Seq[*leafSet] { return slices.Values(m.list) })
}

// known lists the leaves that have rows, in the sets that are chosen of each committer's tracker.
func (ls *Leaves) known(ctx context.Context, sets func(*leafTracker) iter.Seq[*leafSet]) (all []record.Leaf, err error) {
	for c := range ls.committers {
		err := ls.engine.Between(ctx, c, func() error {
			for s := range sets(ls.committers[c]) {
				for id := range token.RangeID(token.Ranges) {
					if s.known.has(id) {
						all = append(all, s.leaf(id))
					}
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
