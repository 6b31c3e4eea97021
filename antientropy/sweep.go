package antientropy

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
)

// purgeableMax bounds the keys of one piece that are purged.
const purgeableMax = 512

// sweep drops what heads of partitions hide, and then of the heads what may go.
type sweep struct {
	keys, heads [][]byte      // what is left to do: keys and fragments
	leaves      []record.Leaf // of the first partition, that are left; nil: not looked up
	all         []record.Leaf // of the first partition, with that of its head
	begun       bool
	after       []byte
}

// purgeForm says what may go of a leaf at present.
func (a *AntiEntropy) purgeForm(v *schema.View, l record.Leaf) record.PurgeForm {
	horizon := a.purge.Horizon(l.Range)
	return record.PurgeForm{Horizon: horizon, Expired: a.purge.Expired(), Dropped: droppedColumns(v, l), Kept: v.KeptTombstones(l.Table, horizon)}
}

// droppedColumns are those of a leaf's table, as far as a view knows.
func droppedColumns(v *schema.View, l record.Leaf) record.Columns {
	if t := v.Table(l.Table); t != nil {
		return t.Dropped
	}
	return nil
}

// purgeable reports whether clean leaves of a range have something that may go.
func (a *AntiEntropy) purgeable(ctx context.Context, v *schema.View, id token.RangeID) (bool, error) {
	l, err := a.summary(ctx, v, id)
	if err != nil {
		return false, err
	}
	for p := range v.Ring.Placements() {
		if l.purgeable(p, a.purge.Horizon(id), a.purge.ExpiredBefore()) {
			return true, nil
		}
	}
	return false, nil
}

// hot reports whether leaves of a range are due that do not settle: there is a horizon, and
// they were left alone for long enough.
func (a *AntiEntropy) hot(id token.RangeID) bool {
	h := &a.hashing
	if now := time.Now(); now.Before(h.hot[id]) || a.purge.Horizon(id) == 0 {
		return false
	}
	h.hot[id] = time.Now().Add(a.cfg.Purge.Pace)
	return true
}

func (a *AntiEntropy) purgeableLeaf(v *schema.View, l *record.LeafState) bool {
	t := v.Table(l.Table)
	return t != nil && (l.Oldest <= a.purge.Horizon(l.Range) || l.Expires <= a.purge.ExpiredBefore())
}

// purgeRows drops what may go of rows of the current leaf.
func (a *AntiEntropy) purgeRows(ctx context.Context, c *record.LeafCut, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	done, err := a.env.Purger.PurgeRows(ctx, c.Range, keys, a.hashing.form.PurgeForm)
	a.notePurged([]record.Leaf{c.Leaf}, keys[0], keys[len(keys)-1])
	c.Bytes -= min(c.Bytes, uint64(done.Bytes))
	return err
}

// sweepPiece drops a piece of what the first head hides; when all of it is gone,
// what may go of the head.
func (a *AntiEntropy) sweepPiece(ctx context.Context) error {
	h := &a.hashing
	s, c := &h.sweep, h.current
	if !s.begun {
		leaves, err := a.env.Marks.Leaves(ctx, c.Range)
		if err != nil {
			return err
		}
		s.begun, s.leaves = true, s.leaves[:0]
		for i := range leaves {
			if l := leaves[i].Leaf; l.HasRowsOf(c.Leaf) {
				s.leaves = append(s.leaves, l)
			}
		}
		s.all = append(slices.Clone(s.leaves), c.Leaf)
	}
	if len(s.leaves) == 0 {
		done, err := a.env.Purger.PurgeHead(ctx, c.Range, s.keys[0], s.heads[0], h.form.PurgeForm)
		a.notePurged(s.all, s.keys[0], s.keys[0])
		c.Bytes -= min(c.Bytes, uint64(done.Bytes))
		s.keys, s.heads, s.begun = s.keys[1:], s.heads[1:], false
		if err == nil && len(s.heads) == 0 {
			a.hashedPiece()
		}
		return err
	}
	span := tree.Span{Leaf: s.leaves[0], After: s.after, Partition: record.PartitionOf(s.keys[0], nil)}
	at, err := a.walk(ctx, false, span, h.form, func([]byte, []byte, record.Digest, bool) bool { return true })
	if err != nil {
		return err
	}
	if len(at.Purgeable) > 0 {
		if _, err := a.env.Purger.PurgeRows(ctx, c.Range, at.Purgeable, h.form.PurgeForm); err != nil {
			return err
		}
	}
	if s.after = at.Through; s.after == nil {
		s.leaves = s.leaves[1:]
	}
	return nil
}
