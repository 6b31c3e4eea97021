package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Locate finds how far the damage of a gap goes: of one that was met, or again of a damaged one.
// If all can be read there now, the gap ends.
func (r *Replica) Locate(ctx context.Context, g storage.Gap) error {
	if g.Stage == storage.Met {
		return r.locateAt(ctx, g, g.Upper[:len(g.Upper)-1])
	}
	_, err := r.reread(ctx, g)
	return err
}

// reread reads a damaged gap again, and ends it if that succeeds. A gap of release 0.3 that fails is
// replaced by the narrower ones of its blocks. unchanged is true if neither has happened.
func (r *Replica) reread(ctx context.Context, g storage.Gap) (unchanged bool, err error) {
	if g.Damage != nil {
		err = r.engine.ReadDamage(g.Damage)
	} else {
		err = r.readAll(g.Span)
	}
	corrupt, located := errors.AsType[*storage.CorruptError](err)
	switch {
	case err == nil:
		r.env.Logger.Warn("quarantined data is readable again; nothing was dropped", "ranges", g.Ranges, "error", g.Reason)
		return false, r.Filled(g)
	case g.Damage != nil && !g.Damage.Unreadable && errors.Is(err, storage.ErrUnreadable):
		damage := *g.Damage // whoever has decided to drop the blocks must decide again
		damage.Unreadable = true
		g.Damage, g.Unwitnessed = &damage, false
		return false, r.putGap(g)
	case g.Damage != nil && errors.Is(err, storage.ErrCorrupt):
		return true, nil
	case located:
		return false, r.locateAt(ctx, g, corrupt.At)
	}
	return false, fmt.Errorf("replica: read damaged data again: %w", err)
}

// locateAt replaces a gap by the damage that a seek to a key meets.
func (r *Replica) locateAt(ctx context.Context, g storage.Gap, key []byte) error {
	found, err := r.engine.FindDamage(ctx, key)
	if err != nil {
		return fmt.Errorf("replica: locate damage: %w", err)
	}
	if len(found) == 0 {
		r.env.Logger.Warn("quarantined data is readable again", "ranges", g.Ranges, "error", g.Reason)
	}
	for _, d := range found {
		if err := r.recordDamage(ctx, g, d); err != nil {
			return err
		}
	}
	return r.Filled(g)
}

// recordDamage adds a gap for unreadable blocks, with the time and reason of the gap that led to them.
// It takes the place of the gaps that have the same blocks, or were met in its keys.
func (r *Replica) recordDamage(ctx context.Context, cause storage.Gap, d *storage.Damage) error {
	overlapping := slices.DeleteFunc(r.Gaps(), func(o storage.Gap) bool { return o.Damage == nil || !o.Damage.Overlaps(d) })
	known := func(o storage.Gap) bool { return o.Damage.Contains(d) && (o.Damage.Unreadable || !d.Unreadable) }
	if slices.ContainsFunc(overlapping, known) {
		return nil
	}
	r.narrow(d)
	next := storage.Gap{Damage: d, Stage: storage.Damaged, Since: cause.Since, Reason: cause.Reason}
	for _, o := range overlapping {
		d.Join(o.Damage)
		next.Stage = min(next.Stage, o.Stage)
	}
	d.Doubted = coalesce(d.Doubted)
	if n := len(d.Doubted); n > 0 {
		next.Span = d.Doubted[0].With(d.Doubted[n-1])
	}
	parts, err := r.Parts(ctx, next)
	if err != nil {
		return err
	}
	added, err := r.rowsBehind(ctx, parts)
	if err != nil {
		return err
	}
	next.Ranges = slices.Collect(rangesOf(parts).All())
	r.env.Logger.Warn("located the damaged key span", "ranges", len(next.Ranges), "from", fmt.Sprintf("%x", d.From), "to", fmt.Sprintf("%x", d.To))
	replaced := func(o storage.Gap) bool {
		return o.Damage != nil && o.Damage.Overlaps(d) || o.Stage == storage.Met && slices.ContainsFunc(d.Doubted, o.Meets)
	}
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap {
		return append(append(slices.DeleteFunc(gaps, replaced), added...), next)
	})
}

func rangesOf(parts []storage.Gap) (all token.Set) {
	for i := range parts {
		all.Add(parts[i].Leaf.Range)
	}
	return all
}

// Parts cuts a gap by the leaves that have rows in it. The parts are in the order of their keys.
func (r *Replica) Parts(ctx context.Context, g storage.Gap) (parts []storage.Gap, err error) {
	for c := range r.committers {
		err := r.engine.Between(ctx, c, func() error {
			for _, s := range r.committers[c].marks.list {
				parts = s.appendParts(parts, g)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("replica: look for what is damaged: %w", err)
		}
	}
	slices.SortFunc(parts, func(a, b storage.Gap) int { return bytes.Compare(a.Lower, b.Lower) })
	return parts, nil
}

// appendParts appends what a gap has of the set's leaves.
func (s *leafSet) appendParts(parts []storage.Gap, g storage.Gap) []storage.Gap {
	var all storage.Span
	all.Lower, _ = s.leaf(0).Bounds()
	_, all.Upper = s.leaf(token.Ranges - 1).Bounds()
	for _, span := range g.Spans() {
		g.Span = span.Both(all)
		if g.Empty() {
			continue
		}
		// The span lies in one window or space, so its bounds differ only from their tokens on.
		first, last := token.RangeID(0), token.RangeID(token.Ranges-1)
		if l, ok := record.LeafOf(g.Lower); ok {
			first = l.Range
		}
		if l, ok := record.LeafOf(g.Upper); ok && !bytes.Equal(g.Upper, all.Upper) {
			last = l.Range
		}
		for id := first; id <= last; id++ {
			if !s.known.has(id) {
				continue
			}
			if p := partOf(g, s.leaf(id)); !p.Empty() {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// partOf is what a gap has of a leaf, as it is once it was dropped.
func partOf(g storage.Gap, l record.Leaf) storage.Gap {
	lower, upper := l.Bounds()
	return storage.Gap{
		Span: g.Both(storage.Span{Lower: lower, Upper: upper}), Stage: storage.Dropped, Leaf: l, Ranges: []token.RangeID{l.Range}, Since: g.Since, Reason: g.Reason,
	}
}

// rowsOf lists the rows of partitions whose heads are in a part: without them, what they
// deleted would show again.
func (r *Replica) rowsOf(ctx context.Context, heads storage.Gap) (doubted []storage.Gap, err error) {
	if heads.Leaf.Space != record.SpaceHeads {
		return nil, nil
	}
	leaves, err := r.Leaves(ctx, heads.Leaf.Range)
	if err != nil {
		return nil, err
	}
	for i := range leaves {
		if l := leaves[i].Leaf; l.HasRowsOf(heads.Leaf) {
			g := heads
			g.Lower, g.Upper = l.Behind(heads.Leaf, heads.Lower, heads.Upper)
			if g = partOf(g, l); !g.Empty() {
				g.Stage = storage.Doubted
				doubted = append(doubted, g)
			}
		}
	}
	return doubted, nil
}

// rowsBehind is rowsOf for many parts.
func (r *Replica) rowsBehind(ctx context.Context, parts []storage.Gap) (all []storage.Gap, err error) {
	for _, p := range parts {
		doubted, err := r.rowsOf(ctx, p)
		if err != nil {
			return nil, err
		}
		all = append(all, doubted...)
	}
	return all, nil
}

// Drop removes the unreadable blocks of a gap, and no other rows. If they can be read by now, nothing
// is removed. The gap's parts take its place, until they are checked and filled.
func (r *Replica) Drop(ctx context.Context, g storage.Gap) (dropped bool, err error) {
	untouched := g.Stage == storage.Damaged
	if untouched {
		unchanged, err := r.reread(ctx, g)
		if !unchanged {
			return false, err
		}
	}
	// From here on that it can be read says nothing, also after a crash.
	g.Stage = storage.Dropping
	if err := r.putGap(g); err != nil {
		return false, err
	}
	parts, err := r.Parts(ctx, g)
	if err == nil {
		err = r.abstain(parts)
	}
	if err == nil {
		err = r.disown(ctx, parts)
	}
	if err == nil && (g.Damage == nil || !g.Damage.Sealed()) { // runs and generations have no entries of indexes
		err = r.invalidateIndexes(ctx, g.Span)
	}
	if err != nil {
		return false, err
	}
	err = r.engine.Quiesce(ctx, func() error { return r.remove(ctx, g) })
	refused := errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrOwn)
	if refused && untouched && g.Damage != nil && g.Damage.Unreadable {
		// Nothing was removed, and perhaps nothing ever can be. The gap must still end if the error passes.
		g.Stage, g.Unwitnessed = storage.Damaged, false
		if err := r.putGap(g); err != nil {
			return false, err
		}
	}
	if errors.Is(err, storage.ErrCorrupt) {
		return false, r.widen(ctx, g, err)
	}
	if err != nil {
		return false, fmt.Errorf("replica: drop damaged data: %w", err)
	}
	for i := range parts {
		parts[i].Unwitnessed = g.Unwitnessed
		if g.Damage != nil { // rows have stayed, and the block may have had their tombstones
			parts[i].Stage, parts[i].Incomplete = storage.Doubted, true
		}
	}
	r.env.Logger.Warn("dropped the damaged blocks", "ranges", len(g.Ranges))
	return true, r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), parts...) })
}

// remove takes the unreadable blocks of a gap out of the store. All committers stand still.
func (r *Replica) remove(ctx context.Context, g storage.Gap) error {
	if g.Damage == nil { // release 0.3 has begun to cut all of the span
		return r.engine.Cut(g.Lower, g.Upper)
	}
	return r.engine.DropDamage(ctx, g.Damage, r.hasLeafOf)
}

// hasLeafOf is false for a row of a leaf that has no rows here, such as one of a range that has moved
// away. The row shows only because its removal was in a damaged block, and no comparison would cover
// it. All committers stand still.
func (r *Replica) hasLeafOf(key []byte) bool {
	l, isRow := record.LeafOf(key)
	if !isRow {
		return true
	}
	s := r.committers[r.engine.CommitterOf(l.Range)].marks.sets[l.Space][setKey(l)]
	return s != nil && s.known.has(l.Range)
}

// widen takes up that more is damaged, at the bounds of a gap that could therefore not be dropped.
func (r *Replica) widen(ctx context.Context, g storage.Gap, cause error) error {
	if g.Damage == nil {
		return r.widenCut(ctx, g)
	}
	d, err := r.engine.WidenDamage(g.Damage)
	if err != nil {
		return fmt.Errorf("replica: locate damage: %w", err)
	}
	if g.Damage.Contains(d) {
		return fmt.Errorf("replica: drop damaged data: %w", cause)
	}
	return r.recordDamage(ctx, g, d)
}

// widenCut is widen for a gap that release 0.3 has begun to cut. It looks at both bounds: in a sealed
// run the damage that is known may begin right at the lower one, and would hide news at the upper.
func (r *Replica) widenCut(ctx context.Context, g storage.Gap) error {
	for _, bound := range [][]byte{g.Lower, g.Upper} {
		span, found, err := r.engine.DamageAround(bound)
		if err != nil {
			return fmt.Errorf("replica: locate damage: %w", err)
		}
		if found {
			g.Span = g.With(span)
		}
	}
	parts, err := r.Parts(ctx, g)
	if err != nil {
		return err
	}
	behind, err := r.rowsBehind(ctx, parts)
	if err != nil {
		return err
	}
	g.Ranges = slices.Collect(rangesOf(parts).All())
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return append(append(without(gaps, g), behind...), g) })
}

// disown records that what is known of the leaves of some parts is not right any more.
func (r *Replica) disown(ctx context.Context, parts []storage.Gap) error {
	behind, err := r.rowsBehind(ctx, parts)
	if err != nil {
		return fmt.Errorf("replica: drop damaged data: %w", err)
	}
	var leaves [token.Ranges][]record.Leaf
	for _, p := range slices.Concat(parts, behind) {
		leaves[p.Leaf.Range] = append(leaves[p.Leaf.Range], p.Leaf)
	}
	for id := range rangesOf(parts).All() {
		if _, err := r.disownLeaves(ctx, deferrable, id, leaves[id], nil); err != nil {
			return fmt.Errorf("replica: drop damaged data: %w", err)
		}
	}
	return nil
}

// Advance takes gaps that were checked or filled to their next stage, in one write. An Incomplete
// one that was checked is Dropped then, and the others end.
func (r *Replica) Advance(done []storage.Gap) error {
	ids := make(map[uint64]bool, len(done))
	for i := range done {
		ids[done[i].ID] = true
	}
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap {
		gaps = slices.DeleteFunc(gaps, func(g storage.Gap) bool { return ids[g.ID] && !g.Incomplete })
		for i := range gaps {
			if ids[gaps[i].ID] {
				gaps[i].Stage, gaps[i].Incomplete = storage.Dropped, false
			}
		}
		return gaps
	})
}

// Filled ends a gap: all of it is there.
func (r *Replica) Filled(g storage.Gap) error {
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return without(gaps, g) })
}

// putGap stores a gap in the place of the one with its ID.
func (r *Replica) putGap(g storage.Gap) error {
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), g) })
}

func without(gaps []storage.Gap, g storage.Gap) []storage.Gap {
	return slices.DeleteFunc(gaps, func(o storage.Gap) bool { return o.ID == g.ID })
}

// readAll reads a span once.
func (r *Replica) readAll(s storage.Span) error {
	c, err := r.engine.Cursor(s.Lower, s.Upper)
	if err != nil {
		return err
	}
	for ok := c.Seek(s.Lower); ok && err == nil; ok = c.Next() {
		_, err = c.Value()
	}
	if err == nil {
		err = c.Err()
	}
	return errors.Join(err, c.Close())
}
