package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Locate finds how far the damage goes that was met. If all can be read there now, there
// is none.
func (r *Replica) Locate(ctx context.Context, g storage.Gap) error {
	span, found, err := r.engine.DamageAround(g.Upper[:len(g.Upper)-1])
	switch {
	case err != nil:
		return fmt.Errorf("replica: locate damage: %w", err)
	case !found:
		r.env.Logger.Warn("quarantined data is readable again", "ranges", g.Ranges, "error", g.Reason)
		return r.Filled(g)
	}
	return r.damaged(ctx, g, span)
}

// damaged records a span that cannot be read, in place of what was known of it.
func (r *Replica) damaged(ctx context.Context, g storage.Gap, span storage.Span) error {
	replaced := func(o storage.Gap) bool {
		return o.ID == g.ID || o.Stage >= storage.Dropping && o.Stage <= storage.Met && o.Meets(span)
	}
	next := storage.Gap{Span: span, Stage: storage.Damaged, Since: g.Since, Reason: g.Reason}
	for _, o := range r.Gaps() {
		if replaced(o) && o.Stage != storage.Met {
			next.Span, next.Stage = next.With(o.Span), min(next.Stage, o.Stage)
		}
	}
	parts, err := r.Parts(ctx, next)
	if err != nil {
		return err
	}
	all := []storage.Gap{}
	for _, p := range parts {
		if !slices.Contains(next.Ranges, p.Leaf.Range) {
			next.Ranges = append(next.Ranges, p.Leaf.Range)
		}
		doubted, err := r.rowsOf(ctx, p)
		if err != nil {
			return err
		}
		all = append(all, doubted...)
	}
	r.env.Logger.Warn("located the damaged key span", "ranges", next.Ranges, "from", fmt.Sprintf("%x", next.Lower), "to", fmt.Sprintf("%x", next.Upper))
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap {
		return append(append(slices.DeleteFunc(gaps, replaced), all...), next)
	})
}

// Parts cuts a gap by the leaves that have rows in it.
func (r *Replica) Parts(ctx context.Context, g storage.Gap) (parts []storage.Gap, err error) {
	for c := range r.committers {
		err := r.engine.Between(ctx, c, func() error {
			for _, s := range r.committers[c].marks.list {
				lower, _ := s.leaf(0).Bounds()
				_, upper := s.leaf(token.Ranges - 1).Bounds()
				if !g.Meets(storage.Span{Lower: lower, Upper: upper}) {
					continue
				}
				for id := range token.RangeID(token.Ranges) {
					if p := partOf(g, s.leaf(id)); s.known.has(id) && !p.Empty() {
						parts = append(parts, p)
					}
				}
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("replica: look for what is damaged: %w", err)
		}
	}
	return parts, nil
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

// Drop removes what is stored in a damaged span, which other replicas can read. If it can
// be read here too by now, nothing is removed. Until it is Filled it stays a gap.
func (r *Replica) Drop(ctx context.Context, g storage.Gap) (dropped bool, err error) {
	if g.Stage == storage.Damaged {
		err := r.readAll(g.Span)
		if err == nil {
			r.env.Logger.Warn("quarantined data is readable again; nothing was dropped", "ranges", g.Ranges, "error", g.Reason)
			return false, r.Filled(g)
		}
		if !errors.Is(err, storage.ErrCorrupt) {
			return false, fmt.Errorf("replica: read damaged data again: %w", err)
		}
	}
	// From here on that it can be read says nothing, also after a crash.
	g.Stage = storage.Dropping
	if err := r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), g) }); err != nil {
		return false, err
	}
	parts, err := r.Parts(ctx, g)
	if err == nil {
		err = r.abstain(parts)
	}
	if err == nil {
		err = r.disown(ctx, parts)
	}
	if err == nil {
		err = r.invalidateIndexes(ctx, g.Span)
	}
	if err != nil {
		return false, err
	}
	err = r.engine.Quiesce(ctx, func() error { return r.engine.Cut(g.Lower, g.Upper) })
	if errors.Is(err, storage.ErrCorrupt) {
		return false, r.widen(ctx, g)
	}
	if err != nil {
		return false, fmt.Errorf("replica: drop damaged data: %w", err)
	}
	r.env.Logger.Warn("dropped damaged data; restoring it from other replicas", "ranges", g.Ranges)
	return true, r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return append(without(gaps, g), parts...) })
}

// widen takes up that more is damaged, at the bounds of a gap. It looks at both: in a sealed run
// the damage that is known may begin right at the lower one, and would hide news at the upper.
func (r *Replica) widen(ctx context.Context, g storage.Gap) error {
	all, damaged := g.Span, false
	for _, bound := range [][]byte{g.Lower, g.Upper} {
		span, found, err := r.engine.DamageAround(bound)
		if err != nil {
			return fmt.Errorf("replica: locate damage: %w", err)
		}
		if found {
			all, damaged = all.With(span), true
		}
	}
	if !damaged {
		return nil // it is tried again
	}
	return r.damaged(ctx, g, all)
}

// disown records that what is known of the leaves of some parts is not right any more.
func (r *Replica) disown(ctx context.Context, parts []storage.Gap) error {
	for _, p := range parts {
		leaves := []record.Leaf{p.Leaf}
		doubted, err := r.rowsOf(ctx, p)
		for _, d := range doubted {
			leaves = append(leaves, d.Leaf)
		}
		if err == nil {
			_, err = r.disownLeaves(ctx, p.Leaf.Range, leaves, nil)
		}
		if err != nil {
			return fmt.Errorf("replica: drop damaged data: %w", err)
		}
	}
	return nil
}

// Filled ends a gap: all of it is there.
func (r *Replica) Filled(g storage.Gap) error {
	return r.changeGaps(func(gaps []storage.Gap) []storage.Gap { return without(gaps, g) })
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
