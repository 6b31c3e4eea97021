package quarantine

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Locate finds how far the damage of a gap goes, or ends the gap if all can be read there now.
func (q *Set) Locate(ctx context.Context, g storage.Gap) error {
	if g.Stage == storage.Met {
		return q.locateAt(ctx, g, g.Upper[:len(g.Upper)-1])
	}
	_, err := q.reread(ctx, g)
	return err
}

// reread reads a damaged gap again, and ends it if that succeeds. A gap of release 0.3 that fails is
// replaced by the narrower ones of its blocks. unchanged is true if neither has happened.
func (q *Set) reread(ctx context.Context, g storage.Gap) (unchanged bool, err error) {
	if g.Damage != nil {
		err = q.env.Engine.Repairer.ReadDamage(g.Damage)
	} else {
		err = ReadAll(q.env.Engine, g.Span)
	}
	corrupt, located := errors.AsType[*storage.CorruptError](err)
	switch {
	case err == nil:
		q.env.Logger.Warn("quarantined data is readable again; nothing was dropped", "ranges", g.Ranges, "error", g.Reason)
		return false, q.Filled(g)
	case g.Damage != nil && !g.Damage.Unreadable && errors.Is(err, storage.ErrUnreadable):
		damage := *g.Damage // whoever has decided to drop the blocks must decide again
		damage.Unreadable = true
		g.Damage, g.Unwitnessed = &damage, false
		return false, q.put(g)
	case g.Damage != nil && errors.Is(err, storage.ErrCorrupt):
		return true, nil
	case located:
		return false, q.locateAt(ctx, g, corrupt.At)
	}
	return false, fmt.Errorf("replica: read damaged data again: %w", err)
}

// locateAt replaces a gap by the damage that a seek to a key meets.
func (q *Set) locateAt(ctx context.Context, g storage.Gap, key []byte) error {
	found, err := q.env.Engine.Repairer.FindDamage(ctx, key)
	if err != nil {
		return fmt.Errorf("replica: locate damage: %w", err)
	}
	if len(found) == 0 {
		q.env.Logger.Warn("quarantined data is readable again", "ranges", g.Ranges, "error", g.Reason)
	}
	for _, d := range found {
		if err := q.recordDamage(ctx, g, d); err != nil {
			return err
		}
	}
	return q.Filled(g)
}

// recordDamage adds a gap for unreadable blocks, with the time and reason of the gap that led to them.
// It takes the place of the gaps that have the same blocks, or were met in its keys.
func (q *Set) recordDamage(ctx context.Context, cause storage.Gap, d *storage.Damage) error {
	overlapping := slices.DeleteFunc(slices.Clone(q.All()), func(o storage.Gap) bool { return o.Damage == nil || !o.Damage.Overlaps(d) })
	known := func(o storage.Gap) bool { return o.Damage.Contains(d) && (o.Damage.Unreadable || !d.Unreadable) }
	if slices.ContainsFunc(overlapping, known) {
		return nil
	}
	q.env.Narrow(d)
	next := storage.Gap{Damage: d, Stage: storage.Damaged, Since: cause.Since, Reason: cause.Reason}
	for _, o := range overlapping {
		d.Join(o.Damage)
		next.Stage = min(next.Stage, o.Stage)
	}
	d.Doubted = coalesce(d.Doubted)
	if n := len(d.Doubted); n > 0 {
		next.Span = d.Doubted[0].With(d.Doubted[n-1])
	}
	parts, err := q.env.Parts(ctx, next)
	if err != nil {
		return err
	}
	added, err := q.rowsBehind(ctx, parts)
	if err != nil {
		return err
	}
	next.Ranges = slices.Collect(rangesOf(parts).All())
	q.env.Logger.Warn("located the damaged key span", "ranges", len(next.Ranges), "from", fmt.Sprintf("%x", d.From), "to", fmt.Sprintf("%x", d.To))
	replaced := func(o storage.Gap) bool {
		return (o.Damage != nil && o.Damage.Overlaps(d)) || (o.Stage == storage.Met && slices.ContainsFunc(d.Doubted, o.Meets))
	}
	return q.Change(func(gaps []storage.Gap) []storage.Gap {
		return append(append(slices.DeleteFunc(gaps, replaced), added...), next)
	})
}

func rangesOf(parts []storage.Gap) (all token.Set) {
	for i := range parts {
		all.Add(parts[i].Leaf.Range)
	}
	return all
}

// PartOf is what a gap has of a leaf, as it is once it was dropped.
func PartOf(g storage.Gap, l record.Leaf) storage.Gap {
	lower, upper := l.Bounds()
	return storage.Gap{
		Span: g.Both(storage.Span{Lower: lower, Upper: upper}), Stage: storage.Dropped, Leaf: l, Ranges: []token.RangeID{l.Range}, Since: g.Since, Reason: g.Reason,
	}
}

// rowsOf lists the rows of partitions whose heads are in a part: without them, what they
// deleted would show again.
func (q *Set) rowsOf(ctx context.Context, heads storage.Gap) (doubted []storage.Gap, err error) {
	if heads.Leaf.Space != record.SpaceHeads {
		return nil, nil
	}
	leaves, err := q.env.Leaves(ctx, heads.Leaf.Range)
	if err != nil {
		return nil, err
	}
	for i := range leaves {
		if l := leaves[i].Leaf; l.HasRowsOf(heads.Leaf) {
			g := heads
			g.Lower, g.Upper = l.Behind(heads.Leaf, heads.Lower, heads.Upper)
			if g = PartOf(g, l); !g.Empty() {
				g.Stage = storage.Doubted
				doubted = append(doubted, g)
			}
		}
	}
	return doubted, nil
}

// rowsBehind is rowsOf for many parts.
func (q *Set) rowsBehind(ctx context.Context, parts []storage.Gap) (all []storage.Gap, err error) {
	for _, p := range parts {
		doubted, err := q.rowsOf(ctx, p)
		if err != nil {
			return nil, err
		}
		all = append(all, doubted...)
	}
	return all, nil
}

// Drop removes the unreadable blocks of a gap, and no other rows. If they can be read by now, nothing
// is removed. The gap's parts take its place, until they are checked and filled.
func (q *Set) Drop(ctx context.Context, g storage.Gap) (dropped bool, err error) {
	untouched := g.Stage == storage.Damaged
	if untouched {
		unchanged, err := q.reread(ctx, g)
		if !unchanged {
			return false, err
		}
	}
	// From here on that it can be read says nothing, also after a crash.
	g.Stage = storage.Dropping
	if err := q.put(g); err != nil {
		return false, err
	}
	parts, err := q.env.Parts(ctx, g)
	if err == nil {
		err = q.env.Abstain(parts)
	}
	if err == nil {
		err = q.disown(ctx, parts)
	}
	if err == nil && (g.Damage == nil || !g.Damage.Sealed()) { // runs and generations have no entries of indexes
		err = q.env.InvalidateIndexes(ctx, g.Span)
	}
	if err != nil {
		return false, err
	}
	err = q.env.Engine.Quiesce(ctx, func() error { return q.remove(ctx, g) })
	refused := errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrOwn)
	if refused && untouched && g.Damage != nil && g.Damage.Unreadable {
		// Nothing was removed, and perhaps nothing ever can be. The gap must still end if the error passes.
		g.Stage, g.Unwitnessed = storage.Damaged, false
		if err := q.put(g); err != nil {
			return false, err
		}
	}
	if errors.Is(err, storage.ErrCorrupt) {
		return false, q.widen(ctx, g, err)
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
	q.env.Logger.Warn("dropped the damaged blocks", "ranges", len(g.Ranges))
	return true, q.Change(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), parts...) })
}

// remove takes the unreadable blocks of a gap out of the store. All committers stand still.
func (q *Set) remove(ctx context.Context, g storage.Gap) error {
	if g.Damage == nil { // release 0.3 has begun to cut all of the span
		return q.env.Engine.Cut(g.Lower, g.Upper)
	}
	return q.env.Engine.Repairer.DropDamage(ctx, g.Damage, q.env.HasLeafOf)
}

// widen takes up that more is damaged, at the bounds of a gap that could therefore not be dropped.
func (q *Set) widen(ctx context.Context, g storage.Gap, cause error) error {
	if g.Damage == nil {
		return q.widenCut(ctx, g)
	}
	d, err := q.env.Engine.Repairer.WidenDamage(g.Damage)
	if err != nil {
		return fmt.Errorf("replica: locate damage: %w", err)
	}
	if g.Damage.Contains(d) {
		return fmt.Errorf("replica: drop damaged data: %w", cause)
	}
	return q.recordDamage(ctx, g, d)
}

// widenCut is widen for a gap that release 0.3 has begun to cut. It looks at both bounds: in a sealed
// run the damage that is known may begin right at the lower one, and would hide news at the upper.
func (q *Set) widenCut(ctx context.Context, g storage.Gap) error {
	for _, bound := range [][]byte{g.Lower, g.Upper} {
		span, found, err := q.env.Engine.DamageAround(bound)
		if err != nil {
			return fmt.Errorf("replica: locate damage: %w", err)
		}
		if found {
			g.Span = g.With(span)
		}
	}
	parts, err := q.env.Parts(ctx, g)
	if err != nil {
		return err
	}
	behind, err := q.rowsBehind(ctx, parts)
	if err != nil {
		return err
	}
	g.Ranges = slices.Collect(rangesOf(parts).All())
	return q.Change(func(gaps []storage.Gap) []storage.Gap { return append(append(without(gaps, g), behind...), g) })
}

// disown records that what is known of the leaves of some parts is not right any more.
func (q *Set) disown(ctx context.Context, parts []storage.Gap) error {
	behind, err := q.rowsBehind(ctx, parts)
	if err != nil {
		return fmt.Errorf("replica: drop damaged data: %w", err)
	}
	var leaves [token.Ranges][]record.Leaf
	for _, p := range slices.Concat(parts, behind) {
		leaves[p.Leaf.Range] = append(leaves[p.Leaf.Range], p.Leaf)
	}
	for id := range rangesOf(parts).All() {
		if err := q.env.InvalidateLeaves(ctx, id, leaves[id]); err != nil {
			return fmt.Errorf("replica: drop damaged data: %w", err)
		}
	}
	return nil
}

// Advance takes gaps that were checked or filled to their next stage, in one write. An Incomplete
// one that was checked is Dropped then, and the others end.
func (q *Set) Advance(done []storage.Gap) error {
	ids := make(map[uint64]bool, len(done))
	for i := range done {
		ids[done[i].ID] = true
	}
	return q.Change(func(gaps []storage.Gap) []storage.Gap {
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
func (q *Set) Filled(g storage.Gap) error {
	return q.Change(func(gaps []storage.Gap) []storage.Gap { return without(gaps, g) })
}

// put stores a gap in the place of the one with its ID.
func (q *Set) put(g storage.Gap) error {
	return q.Change(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), g) })
}

func without(gaps []storage.Gap, g storage.Gap) []storage.Gap {
	return slices.DeleteFunc(gaps, func(o storage.Gap) bool { return o.ID == g.ID })
}

// ReadAll reads a span once.
func ReadAll(engine *storage.Engine, s storage.Span) error {
	c, err := engine.Cursor(s.Lower, s.Upper)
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
