package replica

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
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

// movedKey is where a node notes the keyspace in which it last saw a table that has moved.
func movedKey(table uint32) string { return fmt.Sprint("replica/moved/", table) }

// union adds the ranges that other tenures of the same view hold; those may be nil. They differ
// only in what is kept for a recovery.
func (t *tenures) union(other *tenures) *tenures {
	if other != nil {
		for id := range t {
			t[id] = cmp.Or(t[id], other[id])
		}
	}
	return t
}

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
			if err := r.Fence.raise(ctx, c.Fence, true); err != nil {
				return err
			}
		}
	}
	return r.renewTenures(ctx, v)
}

// lineage is the tables of a keyspace whose rows on this node are described by the tenures of
// one keyspace. That is their own, unless they have moved since the last view that was adopted.
type lineage struct{ source, keyspace string }

// renewTenures empties the ranges whose tenures have ended, and stores the tenures of a view.
// They are stored together, after all were read: a keyspace's name may have passed to another.
func (r *Replica) renewTenures(ctx context.Context, v *schema.View) error {
	changes := map[string][]byte{}
	current := map[string]bool{} // keyspaces whose stored tenures are those of v
	before := r.renewed
	r.renewed = nil
	if before != nil {
		for _, t := range before.Tables() {
			current[t.Keyspace] = v.KeepsReplicas(before, t.Keyspace)
			if t.FirstKeyspace != "" && v.Table(t.ID) == nil {
				changes[movedKey(t.ID)] = nil
			}
		}
	}
	lineages := map[lineage][]*schema.TableView{}
	for _, t := range v.Tables() {
		source, err := r.tenureSource(t.Table, before)
		if err != nil {
			return err
		}
		if source != t.Keyspace {
			changes[movedKey(t.ID)] = []byte(t.Keyspace)
		}
		if source != t.Keyspace || !current[t.Keyspace] {
			l := lineage{source, t.Keyspace}
			lineages[l] = append(lineages[l], t)
		}
	}
	renewed := map[string]*tenures{}
	for l, tables := range lineages {
		next, changed, err := r.takeOverLineage(ctx, v, l, tables)
		if err != nil {
			return fmt.Errorf("take over ranges of %s: %w", l.keyspace, err)
		}
		if changed && !current[l.keyspace] {
			renewed[l.keyspace] = next.union(renewed[l.keyspace])
			changes[tenurePrefix+l.keyspace] = renewed[l.keyspace].encode()
		}
	}
	if len(changes) > 0 {
		if err := r.engine.Meta().SetAll(changes); err != nil {
			return err
		}
	}
	r.renewed = v
	return nil
}

// tenureSource names the keyspace whose stored tenures describe this node's rows of a table.
// Those of its present keyspace may be of an earlier one with that name, or long out of date.
// before is the view whose tenures are stored, or nil.
func (r *Replica) tenureSource(t *schema.Table, before *schema.View) (string, error) {
	if t.FirstKeyspace == "" {
		return t.Keyspace, nil
	}
	if before != nil && before.Table(t.ID) != nil { // spares a read for each of a thousand dropped tables
		return before.Table(t.ID).Keyspace, nil
	}
	keyspace, moved, err := r.engine.Meta().Get(movedKey(t.ID))
	if !moved {
		return t.FirstKeyspace, err
	}
	return string(keyspace), err
}

// takeOverLineage empties the ranges of some tables whose tenures have ended. It returns their
// tenures by a view, and whether those have to be stored.
func (r *Replica) takeOverLineage(ctx context.Context, v *schema.View, l lineage, tables []*schema.TableView) (_ *tenures, changed bool, err error) {
	b, known, err := r.engine.Meta().Get(tenurePrefix + l.source)
	var before tenures
	if err == nil && known {
		before, err = decodeTenures(b)
	}
	if err != nil {
		return nil, false, err
	}
	next, empty := before.renew(v, tables[0].Placement, r.env.Self, known)
	for _, id := range empty {
		if _, err := r.empty(ctx, essential, v, id, func(t *schema.TableView) bool { return slices.Contains(tables, t) }); err != nil {
			return nil, false, err
		}
	}
	// With periodic durability, a power loss could keep the new tenures and bring the old rows back.
	// That is also true of rows that CleanUp has just removed.
	if len(empty) > 0 {
		if err := r.engine.Sync(); err != nil {
			return nil, false, err
		}
	}
	return &next, !known || next != before || l.source != l.keyspace, nil
}

// empty removes what is stored of a range of some tables, which nobody writes to
// meanwhile, and reports whether there was anything. It stages deletions as any write:
// cutting the range out of the tables would flush what is in memory, with all
// committers at rest, once for each range.
func (r *Replica) empty(ctx context.Context, u urgency, v *schema.View, id token.RangeID, of func(*schema.TableView) bool) (found bool, err error) {
	// What was queued before is to be in the list.
	if err := r.engine.Between(ctx, r.engine.CommitterOf(id), func() error { return nil }); err != nil {
		return false, err
	}
	states, err := r.Leaves.InRange(ctx, id)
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
	cuts, err := r.disownLeaves(ctx, u, id, leaves, func(b *storage.Batch, l record.Leaf) { b.DeleteRange(l.Bounds()) })
	if err != nil {
		return true, err
	}
	// The emptied leaves leave the list, so a takeover that ran out of time continues with the next range.
	_, err = r.Leaves.recordHashes(ctx, u, cuts)
	return true, err
}

// disownLeaves records that what is known of leaves of a range is not right any more,
// and does whatever else is to be in the same batch. What it returns keeps those as
// empty that are not written meanwhile.
func (r *Replica) disownLeaves(ctx context.Context, u urgency, id token.RangeID, leaves []record.Leaf, also func(*storage.Batch, record.Leaf)) (cuts []record.LeafCut, err error) {
	staged := make([]record.LeafCut, len(leaves)) // a caller that gives up does not see it
	c := r.engine.CommitterOf(id)
	err = r.Leaves.stageAs(ctx, u, c, func(b *storage.Batch, m *leafTracker) {
		r.committers[c].sums.forget(b, id)
		r.shardIDs.forget(id)
		for i, l := range leaves {
			m.addGarbage(b, m.set(l), l.Range)
			m.markWritten(b, m.set(l), l.Range)
			if also != nil {
				also(b, l)
			}
			staged[i] = record.LeafCut{Leaf: l, Ticket: m.beginHash(l)}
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
	v := r.views.adopted.Load()
	if v == nil {
		return token.Ranges, false, nil
	}
	me, member := v.Ring.Index(r.env.Self)
	for id := from; id < token.Ranges; id++ {
		for placement := range v.Ring.Placements() {
			if !v.HasTables(placement) || member && v.Ring.Holds(placement, id, me) {
				continue
			}
			if removed, err = r.emptyUnheld(ctx, v, placement, id); removed || err != nil {
				return id, removed, err
			}
		}
	}
	return token.Ranges, false, nil
}

// emptyUnheld empties a range that this node does not hold by a view, unless there is a newer
// one: that may have it hold the range, and has other numbers for placements.
func (r *Replica) emptyUnheld(ctx context.Context, v *schema.View, placement int, id token.RangeID) (bool, error) {
	if err := r.views.adopting.lock(ctx); err != nil {
		return false, err
	}
	defer r.views.adopting.unlock()
	if r.views.adopted.Load() != v {
		return false, nil
	}
	return r.empty(ctx, deferrable, v, id, func(t *schema.TableView) bool { return t.Placement == placement })
}
