package document

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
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
// a change of the layout: while one is on its way the error is ring.ErrChanging.
func (d Document) Define(change schema.Change) (_ Document, err error) {
	if !d.Upgraded() {
		return d, Conflictf("schema changes need all members to run this release of Dunlin: finish the upgrade first")
	}
	before := d.Schema
	if d.Schema, err = change(before); err != nil {
		return d, err
	}
	if d.FeatureLevel() < schema.FeatureOfflineTables && d.Schema.HasOffline() {
		return d, Conflictf(`restoring a table needs all members to run this release of Dunlin: finish the upgrade first ("dunlin status" shows the feature level)`)
	}
	if d.FeatureLevel() < schema.FeatureCounters && slices.ContainsFunc(d.Schema.Tables, (*schema.Table).HasCounters) {
		return d, Conflictf(`counters need all members to run this release of Dunlin: finish the upgrade first ("dunlin status" shows the feature level)`)
	}
	if d.FeatureLevel() < schema.FeatureIndexes && d.Schema.HasIndexes() {
		return d, Conflictf(`secondary indexes need all members to run this release of Dunlin: finish the upgrade first ("dunlin status" shows the feature level)`)
	}
	d.followGrants(&before)
	moves := false
	for _, k := range d.Schema.Keyspaces {
		if was := before.Keyspace(k.Name); k.Offline() || was != nil && was.Replication.Equal(k.Replication) {
			continue
		}
		if err := d.checkDatacenters(k.Name, k.Replication.After()); err != nil {
			return d, err
		}
		moves = moves || k.Replication.Next != nil
	}
	if moves {
		return d.begin(ring.Plan{Kind: client.KindReplication})
	}
	return d, nil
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
