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

// ownershipEpoch is how this node holds a range of a keyspace: not at all (0), for good
// (settled), since a change that is on its way (its number), or until one is over (its
// number, negated). What was stored in one epoch is removed before another begins: in
// between, deletions that it has missed may have been purged everywhere.
//
// A recovery takes a change's place at once, and no fence has moved since, so what was pulled
// for that is kept: it may be the last copy.
//
// A node that skips catalog versions may miss the end of an epoch, if it was given up:
// otherwise a change that takes a range away finishes only after this node has adopted
// the cutover. It does not miss the beginning of the next one, in which it is no
// current replica yet: a change that gives a range cuts over only when it has it complete.
type ownershipEpoch int64

const settled ownershipEpoch = 1 // no change has this id: a cluster's first version announces none

// ownershipEpochs has one for each range of a keyspace.
type ownershipEpochs [token.Ranges]ownershipEpoch

const epochsPrefix = "replica/tenure/"

// movedKey is where a node notes the keyspace in which it last saw a table that has moved.
func movedKey(table uint32) string { return fmt.Sprint("replica/moved/", table) }

// union adds the ranges that other epochs of the same view hold; those may be nil. They differ
// only in what is kept for a recovery.
func (e *ownershipEpochs) union(other *ownershipEpochs) *ownershipEpochs {
	if other != nil {
		for id := range e {
			e[id] = cmp.Or(e[id], other[id])
		}
	}
	return e
}

// continues reports whether an epoch continues in a ring with a member that is one of
// the current replicas, of the next, or of both.
func (e ownershipEpoch) continues(change ownershipEpoch, current bool) bool {
	switch {
	case e == 0:
		return false
	case e == settled:
		return current
	case e < 0:
		return change == -e
	}
	return current || change == e
}

// epochIn is the epoch of a range while a change is in a phase, for a node that is one of the
// current replicas, of the next, or of both.
func epochIn(change ownershipEpoch, phase ring.Phase, current, next bool) ownershipEpoch {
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

// renew finds the epochs of a view, and which ranges have to be emptied before it is
// served by. known: those before are known.
func (e *ownershipEpochs) renew(v *schema.View, placement int, self ring.NodeID, known bool) (after ownershipEpochs, empty []token.RangeID) {
	me, member := v.Ring.Index(self)
	change, dropped := ownershipEpoch(v.ChangeNumber()), ownershipEpoch(v.DroppedNumber())
	var phase ring.Phase
	if c := v.Ring.Change(); c != nil {
		phase = c.Phase
	}
	for id := range token.RangeID(token.Ranges) {
		current := member && slices.Contains(v.Ring.Current(placement, id), me)
		next := member && slices.Contains(v.Ring.Next(placement, id), me)
		after[id] = epochIn(change, phase, current, next)
		before := e[id]
		if dropped != 0 && before == dropped {
			before = change // nothing was purged in between
		}
		if after[id] == 0 && before > settled && before == change {
			after[id] = change // whom a recovery gives ranges is not known at first
		}
		if after[id] != 0 && known && !before.continues(change, current) {
			empty = append(empty, id)
		}
	}
	return after, empty
}

func (e *ownershipEpochs) encode() []byte {
	b := make([]byte, 0, 8*len(e))
	for _, one := range e {
		b = binary.BigEndian.AppendUint64(b, uint64(one))
	}
	return b
}

func decodeEpochs(b []byte) (e ownershipEpochs, err error) {
	if len(b) != 8*len(e) {
		return e, fmt.Errorf("replica: ownership epochs of %d bytes: %w", len(b), storage.ErrCorrupt)
	}
	for i := range e {
		e[i] = ownershipEpoch(binary.BigEndian.Uint64(b[8*i:]))
	}
	return e, nil
}

// Ownership stores how this node holds each range, and removes the rows of the ranges that it has lost.
// Its exported methods are safe for concurrent use.
type Ownership struct {
	engine   *storage.Engine
	self     ring.NodeID
	views    *views
	leaves   *Leaves
	sums     *Sums
	shardIDs *shardIDs

	renewed *schema.View // whose epochs are stored; nil: unknown. It belongs to Adopt
}

// lineage is the tables of a keyspace whose rows on this node are described by the epochs of
// one keyspace. That is their own, unless they have moved since the last view that was adopted.
type lineage struct{ source, keyspace string }

// renew empties the ranges whose epochs have ended, and stores the epochs of a view.
// They are stored together, after all were read: a keyspace's name may have passed to another.
func (o *Ownership) renew(ctx context.Context, v *schema.View) error {
	changes := map[string][]byte{}
	current := map[string]bool{} // keyspaces whose stored epochs are those of v
	before := o.renewed
	o.renewed = nil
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
		source, err := o.source(t.Table, before)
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
	renewed := map[string]*ownershipEpochs{}
	for l, tables := range lineages {
		next, changed, err := o.renewLineage(ctx, v, l, tables)
		if err != nil {
			return fmt.Errorf("take over ranges of %s: %w", l.keyspace, err)
		}
		if changed && !current[l.keyspace] {
			renewed[l.keyspace] = next.union(renewed[l.keyspace])
			changes[epochsPrefix+l.keyspace] = renewed[l.keyspace].encode()
		}
	}
	if len(changes) > 0 {
		if err := o.engine.Meta().SetAll(changes); err != nil {
			return err
		}
	}
	o.renewed = v
	return nil
}

// source names the keyspace whose stored epochs describe this node's rows of a table.
// Those of its present keyspace may be of an earlier one with that name, or long out of date.
// before is the view whose epochs are stored, or nil.
func (o *Ownership) source(t *schema.Table, before *schema.View) (string, error) {
	if t.FirstKeyspace == "" {
		return t.Keyspace, nil
	}
	if before != nil && before.Table(t.ID) != nil { // spares a read for each of a thousand dropped tables
		return before.Table(t.ID).Keyspace, nil
	}
	keyspace, moved, err := o.engine.Meta().Get(movedKey(t.ID))
	if !moved {
		return t.FirstKeyspace, err
	}
	return string(keyspace), err
}

// renewLineage empties the ranges of some tables whose epochs have ended. It returns their
// epochs by a view, and whether those have to be stored.
func (o *Ownership) renewLineage(ctx context.Context, v *schema.View, l lineage, tables []*schema.TableView) (_ *ownershipEpochs, changed bool, err error) {
	b, known, err := o.engine.Meta().Get(epochsPrefix + l.source)
	var before ownershipEpochs
	if err == nil && known {
		before, err = decodeEpochs(b)
	}
	if err != nil {
		return nil, false, err
	}
	next, empty := before.renew(v, tables[0].Placement, o.self, known)
	for _, id := range empty {
		if _, err := o.empty(ctx, essential, v, id, func(t *schema.TableView) bool { return slices.Contains(tables, t) }); err != nil {
			return nil, false, err
		}
	}
	// With periodic durability, a power loss could keep the new epochs and bring the old rows back.
	// That is also true of rows that CleanUp has just removed.
	if len(empty) > 0 {
		if err := o.engine.Sync(); err != nil {
			return nil, false, err
		}
	}
	return &next, !known || next != before || l.source != l.keyspace, nil
}

// empty removes what is stored of a range of some tables, which nobody writes to
// meanwhile, and reports whether there was anything. It stages deletions as any write:
// cutting the range out of the tables would flush what is in memory, with all
// committers at rest, once for each range.
func (o *Ownership) empty(ctx context.Context, u urgency, v *schema.View, id token.RangeID, of func(*schema.TableView) bool) (found bool, err error) {
	// What was queued before is to be in the list.
	if err := o.engine.Between(ctx, o.engine.CommitterOf(id), func() error { return nil }); err != nil {
		return false, err
	}
	states, err := o.leaves.InRange(ctx, id)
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
	cuts, err := o.invalidateLeaves(ctx, u, id, leaves, func(b *storage.Batch, l record.Leaf) { b.DeleteRange(l.Bounds()) })
	if err != nil {
		return true, err
	}
	// The emptied leaves leave the list, so a takeover that ran out of time continues with the next range.
	_, err = o.leaves.recordHashes(ctx, u, cuts)
	return true, err
}

// invalidateLeaves records that what is known of leaves of a range is not right any more,
// and does whatever else is to be in the same batch. What it returns keeps those as
// empty that are not written meanwhile.
func (o *Ownership) invalidateLeaves(ctx context.Context, u urgency, id token.RangeID, leaves []record.Leaf, also func(*storage.Batch, record.Leaf)) (cuts []record.LeafCut, err error) {
	staged := make([]record.LeafCut, len(leaves)) // a caller that gives up does not see it
	c := o.engine.CommitterOf(id)
	err = o.leaves.stageAs(ctx, u, c, func(b *storage.Batch, m *leafTracker) {
		o.sums.committers[c].forget(b, id)
		o.shardIDs.forget(id)
		for i, l := range leaves {
			m.addGarbage(b, m.set(l), l.Range)
			m.markWritten(b, m.set(l), l.Range)
			if also != nil {
				also(b, l)
			}
			staged[i] = record.LeafCut{Leaf: l, Ticket: m.beginHashes(l)}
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
func (o *Ownership) CleanUp(ctx context.Context, from token.RangeID) (next token.RangeID, removed bool, err error) {
	v := o.views.adopted.Load()
	if v == nil {
		return token.Ranges, false, nil
	}
	me, member := v.Ring.Index(o.self)
	for id := from; id < token.Ranges; id++ {
		for placement := range v.Ring.Placements() {
			if !v.HasTables(placement) || member && v.Ring.Holds(placement, id, me) {
				continue
			}
			if removed, err = o.emptyUnheld(ctx, v, placement, id); removed || err != nil {
				return id, removed, err
			}
		}
	}
	return token.Ranges, false, nil
}

// emptyUnheld empties a range that this node does not hold by a view, unless there is a newer
// one: that may have it hold the range, and has other numbers for placements.
func (o *Ownership) emptyUnheld(ctx context.Context, v *schema.View, placement int, id token.RangeID) (bool, error) {
	if err := o.views.adopting.lock(ctx); err != nil {
		return false, err
	}
	defer o.views.adopting.unlock()
	if o.views.adopted.Load() != v {
		return false, nil
	}
	return o.empty(ctx, deferrable, v, id, func(t *schema.TableView) bool { return t.Placement == placement })
}
