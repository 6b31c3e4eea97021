package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// tenure is how this node holds a range of a keyspace: not at all (0), for good
// (settled), since a change that is on its way (its number), or until one is over (its
// number, negated). What was stored in one tenure is removed before another begins: in
// between, deletions that it has missed may have been purged everywhere.
//
// A recovery takes a change's place at once, and no fence has moved since, so what was pulled
// for that is kept: it may be the last copy.
//
// A node that skips catalog versions may miss the end of a tenure, if it was given up:
// otherwise a change that takes a range away finishes only after this node has adopted
// that it flipped. It does not miss the beginning of the next one, in which it is no
// current replica yet: a change that gives a range flips only when it has it complete.
type tenure int64

const settled tenure = 1 // no change has this id: a cluster's first version announces none

// tenures is the tenures of a keyspace.
type tenures [token.Ranges]tenure

const tenurePrefix = "replica/tenure/"

// goesOn reports whether a tenure continues in a ring with a member that is one of
// the current replicas, of the next, or of both.
func (t tenure) goesOn(change tenure, current bool) bool {
	switch {
	case t == 0:
		return false
	case t == settled:
		return current
	case t < 0:
		return change == -t
	}
	return current || change == t
}

// tenureIn is the tenure of a range while a change is in a phase, for a node that is one of the
// current replicas, of the next, or of both.
func tenureIn(change tenure, phase ring.Phase, current, next bool) tenure {
	switch {
	case !current && !next:
		return 0
	case !current:
		return change
	case !next && phase == ring.Flipped:
		return -change
	}
	return settled
}

// renew finds the tenures of a view, and which ranges have to be emptied before it is
// served by. known: those before are known.
func (t *tenures) renew(v *schema.View, placement int, self ring.NodeID, known bool) (after tenures, empty []token.RangeID) {
	me, member := v.Ring.Index(self)
	change, dropped, phase := tenure(v.ChangeNumber()), tenure(v.DroppedNumber()), ring.Phase("")
	if c := v.Ring.Change(); c != nil {
		phase = c.Phase
	}
	for id := range token.RangeID(token.Ranges) {
		current := member && slices.Contains(v.Ring.Current(placement, id), me)
		next := member && slices.Contains(v.Ring.Next(placement, id), me)
		after[id] = tenureIn(change, phase, current, next)
		before := t[id]
		if dropped != 0 && before == dropped {
			before = change // nothing was purged in between
		}
		if after[id] == 0 && before > settled && before == change {
			after[id] = change // whom a recovery gives ranges is not known at first
		}
		if after[id] != 0 && known && !before.goesOn(change, current) {
			empty = append(empty, id)
		}
	}
	return after, empty
}

func (t *tenures) encode() []byte {
	b := make([]byte, 0, 8*len(t))
	for _, one := range t {
		b = binary.BigEndian.AppendUint64(b, uint64(one))
	}
	return b
}

func decodeTenures(b []byte) (t tenures, err error) {
	if len(b) != 8*len(t) {
		return t, fmt.Errorf("replica: tenures of %d bytes: %w", len(b), storage.ErrCorrupt)
	}
	for i := range t {
		t[i] = tenure(binary.BigEndian.Uint64(b[8*i:]))
	}
	return t, nil
}

// takeOver makes this node ready for what it holds by a view, before it serves by it:
// what is left of earlier tenures is removed, and a node that joins raises its fence.
func (r *Replica) takeOver(ctx context.Context, v *schema.View) error {
	if c := v.Ring.Change(); c != nil && c.Phase != ring.Announced {
		if me, ok := v.Ring.Index(r.env.Self); ok && v.Ring.Member(me).State == ring.Joining {
			if err := r.raiseFence(ctx, c.Fence, true); err != nil {
				return err
			}
		}
	}
	seen := map[string]bool{}
	if before := r.adopted.Load(); before != nil && before.Ring == v.Ring {
		for _, t := range before.Tables() {
			seen[t.Keyspace] = true // only tables have changed: this node holds what it held
		}
	}
	for _, t := range v.Tables() {
		if seen[t.Keyspace] {
			continue
		}
		seen[t.Keyspace] = true
		if err := r.takeOverKeyspace(ctx, v, t.Keyspace, t.Placement); err != nil {
			return fmt.Errorf("take over ranges of %s: %w", t.Keyspace, err)
		}
	}
	return nil
}

func (r *Replica) takeOverKeyspace(ctx context.Context, v *schema.View, keyspace string, placement int) error {
	b, known, err := r.engine.Meta().Get(tenurePrefix + keyspace)
	var before tenures
	if err == nil && known {
		before, err = decodeTenures(b)
	}
	if err != nil {
		return err
	}
	next, empty := before.renew(v, placement, r.env.Self, known)
	for _, id := range empty {
		if _, err := r.empty(ctx, v, id, func(t *schema.TableView) bool { return t.Keyspace == keyspace }); err != nil {
			return err
		}
	}
	if known && next == before {
		return nil
	}
	return r.engine.Meta().Set(tenurePrefix+keyspace, next.encode())
}

// empty removes what is stored of a range of some tables, which nobody writes to
// meanwhile, and reports whether there was anything. It stages deletions as any write:
// cutting the range out of the tables would flush what is in memory, with all
// committers at rest, once for each range.
func (r *Replica) empty(ctx context.Context, v *schema.View, id token.RangeID, of func(*schema.TableView) bool) (found bool, err error) {
	// What was queued before is to be in the list.
	if err := r.engine.Between(ctx, r.engine.CommitterOf(id), func() error { return nil }); err != nil {
		return false, err
	}
	states, err := r.Leaves(ctx, id)
	if err != nil {
		return false, err
	}
	var leaves []record.Leaf
	for i := range states {
		if t := v.Table(states[i].Table); t != nil && of(t) {
			leaves = append(leaves, states[i].Leaf)
		}
	}
	if len(leaves) == 0 {
		return false, nil
	}
	cuts, err := r.disownLeaves(ctx, id, leaves, func(b *storage.Batch, l record.Leaf) { b.DeleteRange(l.Bounds()) })
	if err == nil {
		_, err = r.KeepLeaves(ctx, cuts)
	}
	return true, err
}

// disownLeaves records that what is known of leaves of a range is not right any more,
// and does whatever else is to be in the same batch. What it returns keeps those as
// empty that are not written meanwhile.
func (r *Replica) disownLeaves(ctx context.Context, id token.RangeID, leaves []record.Leaf, also func(*storage.Batch, record.Leaf)) (cuts []record.LeafCut, err error) {
	staged := make([]record.LeafCut, len(leaves)) // a caller that gives up does not see it
	err = r.stage(ctx, r.engine.CommitterOf(id), func(b *storage.Batch, m *marks) {
		for i, l := range leaves {
			m.touch(b, m.set(l), l.Range)
			if also != nil {
				also(b, l)
			}
			staged[i] = record.LeafCut{Leaf: l, Ticket: m.cut(l)}
		}
	})
	if err != nil {
		return nil, err
	}
	return staged, nil
}

// CleanUp removes what is stored of ranges that this node does not hold, of one range
// at a time, the first at or after one. It returns where to go on, and whether it has
// removed anything; at token.Ranges it has been through.
func (r *Replica) CleanUp(ctx context.Context, from token.RangeID) (next token.RangeID, removed bool, err error) {
	v := r.adopted.Load()
	if v == nil {
		return token.Ranges, false, nil
	}
	me, member := v.Ring.Index(r.env.Self)
	for id := from; id < token.Ranges; id++ {
		seen := map[int]bool{}
		for _, t := range v.Tables() {
			if seen[t.Placement] || member && v.Ring.Holds(t.Placement, id, me) {
				continue
			}
			seen[t.Placement] = true
			if removed, err = r.emptyUnheld(ctx, v, t.Placement, id); removed || err != nil {
				return id, removed, err
			}
		}
	}
	return token.Ranges, false, nil
}

// emptyUnheld empties a range that this node does not hold by a view, unless there is a newer
// one: that may have it hold the range, and has other numbers for placements.
func (r *Replica) emptyUnheld(ctx context.Context, v *schema.View, placement int, id token.RangeID) (bool, error) {
	select {
	case r.adopting <- struct{}{}:
		defer func() { <-r.adopting }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if r.adopted.Load() != v {
		return false, nil
	}
	return r.empty(ctx, v, id, func(t *schema.TableView) bool { return t.Placement == placement })
}

// AllLeaves lists every leaf that has rows.
func (r *Replica) AllLeaves(ctx context.Context) (all []record.Leaf, err error) {
	for c := range r.committers {
		err := r.engine.Between(ctx, c, func() error {
			for _, s := range r.committers[c].marks.list {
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

// FrozenFence is this node's fence once no RaiseFence can raise it any more, because
// it serves by a view with a change on its way.
func (r *Replica) FrozenFence(ctx context.Context) (hlc.Timestamp, error) {
	select {
	case r.raising <- struct{}{}:
		defer func() { <-r.raising }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if v := r.adopted.Load(); v == nil || v.Ring.Change() == nil {
		return 0, fmt.Errorf("replica: no topology change is in progress")
	}
	return r.Fence(), nil
}
