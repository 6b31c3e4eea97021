package antientropy

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// purgeableMax bounds the keys of one piece that are purged.
const purgeableMax = 1024

// sweptAtOnce is how many partitions share one walk through each leaf.
const sweptAtOnce = 16

// sweep drops what heads of partitions hide, and then of the heads what may go.
type sweep struct {
	keys, heads [][]byte      // what is left to do: keys and fragments
	partitions  [][]byte      // of the first keys, which are swept together; nil: not chosen yet
	end         []byte        // the suffix from which their heads hide nothing; nil: there is none
	leaves      []record.Leaf // of those partitions, that are left
	all         []record.Leaf // of those partitions, with that of their heads
	after       []byte
}

// purgeForm says what may go of a leaf at present.
func (h *hasher) purgeForm(v *schema.View, l record.Leaf) record.PurgeForm {
	horizon := h.purge.Horizon(l.Range)
	return record.PurgeForm{Horizon: horizon, Expired: h.purge.Expired(), Dropped: droppedColumns(v, l), Kept: v.KeptTombstones(l.Table, horizon)}
}

// droppedColumns are those of a leaf's table, as far as a view knows.
func droppedColumns(v *schema.View, l record.Leaf) record.Columns {
	if t := v.Table(l.Table); t != nil {
		return t.Dropped
	}
	return nil
}

// purgeable reports whether clean leaves of a range have something that may go.
func (h *hasher) purgeable(ctx context.Context, v *schema.View, id token.RangeID) (bool, error) {
	l, err := h.summaries.of(ctx, v, id)
	if err != nil {
		return false, err
	}
	for p := range v.Ring.Placements() {
		if l.purgeable(p, h.purge.Horizon(id), h.purge.ExpiredBefore()) {
			return true, nil
		}
	}
	return false, nil
}

// hotLeavesDue reports whether leaves of a range are due that do not settle: there is a horizon, and
// they were left alone for long enough.
func (h *hasher) hotLeavesDue(id token.RangeID) bool {
	if now := time.Now(); now.Before(h.hot[id]) || h.purge.Horizon(id) == 0 {
		return false
	}
	h.hot[id] = time.Now().Add(h.cfg.Purge.Pace)
	return true
}

func (h *hasher) purgeableLeaf(v *schema.View, l *record.LeafState) bool {
	t := v.Table(l.Table)
	return t != nil && (l.Oldest <= h.purge.Horizon(l.Range) || l.Expires <= h.purge.ExpiredBefore())
}

// purgeRows drops what may go of rows of the current leaf.
func (h *hasher) purgeRows(ctx context.Context, c *record.LeafCut, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	done, err := h.env.Purger.PurgeRows(ctx, c.Range, keys, h.form.PurgeForm)
	h.notePurged([]record.Leaf{c.Leaf}, keys[0], keys[len(keys)-1])
	c.Bytes -= min(c.Bytes, uint64(done.Bytes))
	return err
}

// sweepPiece drops a piece of what the first heads hide; when all of it is gone, what may go of
// those heads.
func (h *hasher) sweepPiece(ctx context.Context) error {
	s := &h.sweep
	if len(s.partitions) == 0 {
		if err := h.beginSweep(ctx); err != nil {
			return err
		}
	}
	if len(s.leaves) == 0 {
		return h.purgeHeads(ctx)
	}
	span := tree.Span{Leaf: s.leaves[0], After: s.after, Partitions: s.partitions, End: s.end}
	at, err := h.reader.walk(ctx, false, span, h.form, visitAll)
	if err != nil {
		return err
	}
	if len(at.Purgeable) > 0 {
		keys := append(at.Purgeable, h.purgeableNeighbors(ctx, &span, &at)...)
		_, err := h.env.Purger.PurgeRows(ctx, span.Leaf.Range, keys, h.form.PurgeForm)
		h.notePurged([]record.Leaf{span.Leaf}, keys[0], keys[len(keys)-1])
		if err != nil {
			return err
		}
	}
	if s.after = at.Through; s.after == nil {
		s.leaves = s.leaves[1:]
	}
	return nil
}

func visitAll([]byte, []byte, record.Digest, bool) bool { return true }

// beginSweep chooses the heads that are swept together, and finds the leaves of their rows.
func (h *hasher) beginSweep(ctx context.Context) error {
	s, c := &h.sweep, h.current
	leaves, err := h.env.Leaves.InRange(ctx, c.Range)
	if err != nil {
		return err
	}
	count := min(len(s.keys), sweptAtOnce)
	for _, key := range s.keys[:count] {
		s.partitions = append(s.partitions, record.PartitionOf(key, nil))
	}
	for i := range leaves {
		if l := leaves[i].Leaf; l.HasRowsOf(c.Leaf) {
			s.leaves = append(s.leaves, l)
		}
	}
	s.all = append(slices.Clone(s.leaves), c.Leaf)
	// A daily delete of a stream's oldest events must not cost a read of all its later events.
	s.end = nil
	if t := h.env.Replica.View().Table(c.Table); t != nil && t.Windowed() {
		s.end = shadowEnd(s.heads[:count])
		first, last := t.Shape.WindowBounds(nil, s.end)
		s.leaves = slices.DeleteFunc(s.leaves, func(l record.Leaf) bool { return l.Window < first || l.Window > last })
	}
	return nil
}

// shadowEnd returns a suffix from which some heads hide no row, or nil.
func shadowEnd(heads [][]byte) (end []byte) {
	for _, fragment := range heads {
		var head record.Head
		if record.DecodeHead(fragment, &head) != nil || !head.Deletion.IsZero() {
			return nil
		}
		for _, r := range head.Ranges {
			if len(r.End) == 0 {
				return nil
			}
			if bytes.Compare(r.End, end) > 0 {
				end = r.End
			}
		}
	}
	return end
}

// purgeableNeighbors returns the purgeable rows of the piece that follows a finished walk. Where
// several partitions were deleted from, their neighbors probably were too, and a pack that they
// share should be rewritten once.
func (h *hasher) purgeableNeighbors(ctx context.Context, swept *tree.Span, at *tree.Walked) [][]byte {
	if swept.Leaf.Space != record.SpaceWindows || len(swept.Partitions) == 1 || at.Through != nil {
		return nil
	}
	following := tree.Span{Leaf: swept.Leaf, After: at.Purgeable[len(at.Purgeable)-1]}
	ahead, err := h.reader.walk(ctx, false, following, h.form, visitAll)
	if err != nil {
		return nil // the neighbors' own sweeps will meet the error
	}
	return ahead.Purgeable
}

// purgeHeads drops what may go of the heads whose rows were swept.
func (h *hasher) purgeHeads(ctx context.Context) error {
	s, c := &h.sweep, h.current
	for range s.partitions {
		done, err := h.env.Purger.PurgeHead(ctx, c.Range, s.keys[0], s.heads[0], h.form.PurgeForm)
		h.notePurged(s.all, s.keys[0], s.keys[0])
		if err != nil {
			return err
		}
		c.Bytes -= min(c.Bytes, uint64(done.Bytes))
		s.keys, s.heads = s.keys[1:], s.heads[1:]
	}
	s.partitions = nil
	if len(s.heads) == 0 {
		h.hashedPiece()
	}
	return nil
}

// notePurged has the tokens from one key through another compared with all other replicas, in
// leaves of one table and range.
func (h *hasher) notePurged(leaves []record.Leaf, first, last []byte) {
	v := h.env.Replica.View()
	table := v.Table(leaves[0].Table)
	if table == nil {
		return
	}
	from, _ := record.KeyToken(first)
	to, _ := record.KeyToken(last)
	r := shared{v.Ring.PlacementName(table.Placement), leaves[0].Range}
	for _, m := range v.Ring.Writers(table.Placement, r.id) {
		peer := v.Ring.Member(m).ID
		if peer == h.env.Self {
			continue
		}
		link := h.links.lock(v, r, peer)
		for _, leaf := range leaves {
			link.Purged(leaf, from, to)
		}
		h.links.unlock()
	}
}
