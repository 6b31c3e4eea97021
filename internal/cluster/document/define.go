package document

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// DatacenterError: a keyspace wants replicas in a datacenter that has no members.
type DatacenterError struct {
	Keyspace, Datacenter string
	Known                []string
}

// Error names those that there are.
func (e *DatacenterError) Error() string {
	return fmt.Sprintf("catalog: keyspace %s: there is no datacenter %q, only %q", e.Keyspace, e.Datacenter, e.Known)
}

// Define is the document with a change of its schema. Another replication of a keyspace begins
// a topology change, or is queued. While a change is in progress, the error is ring.ErrChanging for a
// new keyspace that needs members without ranges, unless that change gives them some.
func (d Document) Define(change schema.Change) (_ Document, err error) {
	before := d.Schema
	if d.Schema, err = change(before); err != nil {
		return d, err
	}
	d.Schema = d.Schema.WithUndoneReturns(&before, d.Cluster)
	d.followGrants(&before)
	targets := d.takeTargets(&before)
	if d, err = d.beginDefined(&before); err != nil {
		return d, err
	}
	for _, t := range targets {
		if d, err = d.retarget(t.keyspace, t.to); err != nil && !errors.Is(err, ErrQueued) {
			return d, err
		}
	}
	return d, nil
}

// target is a replication that a change of the schema asks for.
type target struct {
	keyspace string
	to       ring.Placement
}

// takeTargets undoes what a change of the schema has done to the replication of keyspaces that
// existed before, and returns what the change asked for.
func (d *Document) takeTargets(before *schema.Schema) (all []target) {
	d.Schema.Keyspaces = slices.Clone(d.Schema.Keyspaces)
	for i := range d.Schema.Keyspaces {
		k := &d.Schema.Keyspaces[i]
		was := before.Keyspace(k.Name)
		if was == nil || k.Queued == was.Queued && k.Replication.Equal(was.Replication) {
			continue
		}
		if !withoutNext(k.Replication).Equal(withoutNext(was.Replication)) {
			continue // it was dropped and created again
		}
		all = append(all, target{k.Name, k.Target()})
		k.Replication, k.Queued = was.Replication, was.Queued
	}
	return all
}

// beginDefined begins the one topology change that the keyspaces need which are new or have a new
// next replication.
func (d Document) beginDefined(before *schema.Schema) (Document, error) {
	moves := false
	for i, k := range d.Schema.Keyspaces {
		was := before.Keyspace(k.Name)
		if k.Offline() || was != nil && was.Replication.Equal(k.Replication) {
			continue
		}
		if err := d.checkDatacenters(k.Name, k.Replication.After()); err != nil {
			return d, err
		}
		if was == nil && !d.undropped(k.Name, before) {
			if err := d.stage(i); err != nil {
				return d, err
			}
		}
		staged := d.Schema.Keyspaces[i].Replication.Next != nil
		moves = moves || k.Replication.Next != nil || staged && d.Layout.Change == nil
	}
	if moves {
		return d.beginReplication()
	}
	return d, nil
}

// stage prepares a new keyspace that needs members without ranges. It starts with the replicas that
// the owners can hold, and gets the others by a topology change, as if it had been altered. So every
// consistency level works from the start, and an abort leaves a replication that tells the truth.
//
// A change of replication that is in progress serves too, in any phase: the keyspace has no rows
// yet, and from streaming on each is written to both sets of replicas. Other kinds do not, since
// whoever aborts a join does not expect a keyspace to lose a datacenter.
func (d *Document) stage(keyspace int) error {
	k := d.Schema.Keyspaces[keyspace]
	wanted := k.Replication.After()
	part, whole := d.Layout.Placeable(wanted)
	switch c := d.Layout.Change; {
	case d.Layout.PlanExcludes(wanted):
		return ring.ErrChanging
	case whole:
		return nil
	case c != nil && (c.Kind != client.KindReplication || len(part.Factors) == 0):
		return ring.ErrChanging
	case len(part.Factors) == 0: // its first rows would have to be stored in a datacenter that it does not name
		return Conflictf("keyspace %s names only datacenters that hold no data yet: create it with replicas in a datacenter that does too, "+
			"and remove that one with ALTER KEYSPACE when the topology change has finished", k.Name)
	}
	part.Next = &wanted
	d.Schema.Keyspaces = slices.Clone(d.Schema.Keyspaces)
	d.Schema.Keyspaces[keyspace].Replication = part
	return nil
}

// undropped reports whether a keyspace that an earlier schema lacks has tables of that schema.
// Their rows are placed already, so its replication must stay.
func (d *Document) undropped(keyspace string, before *schema.Schema) bool {
	return slices.ContainsFunc(d.Schema.Tables, func(t *schema.Table) bool { return t.Keyspace == keyspace && before.Table(t.ID) != nil })
}

// checkDatacenters wants a member in each datacenter of a placement, however the change on its
// way may end.
func (d *Document) checkDatacenters(keyspace string, p ring.Placement) error {
	if p.Strategy == ring.SimpleStrategy {
		return nil
	}
	now, then := map[string]bool{}, map[string]bool{}
	for _, m := range d.Layout.Members {
		now[m.Datacenter] = now[m.Datacenter] || m.State != ring.Joining
		then[m.Datacenter] = then[m.Datacenter] || m.Stays()
	}
	for _, dc := range slices.Sorted(maps.Keys(p.Factors)) {
		switch {
		case now[dc] != then[dc]:
			return ring.ErrChanging
		case !now[dc]:
			return &DatacenterError{Keyspace: keyspace, Datacenter: dc, Known: slices.Sorted(maps.Keys(now))}
		}
	}
	return nil
}
