package topology

import (
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Layout sums up the owner table; nil before this node is a member.
func (t *Manager) Layout() *admin.Layout {
	doc, v := t.env.Catalog.Document(), t.env.Catalog.View()
	if doc == nil || v == nil {
		return nil
	}
	l := &admin.Layout{CatalogVersion: v.Version.Number, Ranges: token.Ranges, ReplicationChanges: doc.ReplicationChanges(t.env.Alive)}
	for _, k := range doc.Schema.Keyspaces {
		if placement, ok := v.PlacementOf(k.Name); ok && !k.Offline() { // the view may be a version behind
			row := keyspaceLayout(v.Ring, placement)
			row.Keyspace, row.Strategy, row.ReplicationFactor = k.Name, k.Replication.Strategy, k.Replication.Factor()
			l.Keyspaces = append(l.Keyspaces, row)
		}
	}
	return l
}

func keyspaceLayout(r *ring.Ring, placement int) admin.KeyspaceLayout {
	owned, held := Shares(r, placement)
	row := admin.KeyspaceLayout{ReplicaSets: r.Sets(placement)}
	byDatacenter := map[string][]int{}
	for i := range owned {
		m := r.Member(uint16(i))
		row.Nodes = append(row.Nodes, admin.NodeLayout{
			ID: m.ID.String(), Zone: m.Zone, Datacenter: m.Datacenter, RangesOwned: owned[i], ReplicasHeld: held[i],
		})
		byDatacenter[m.Datacenter] = append(byDatacenter[m.Datacenter], held[i])
	}
	// Datacenters differ in their nodes and factors on purpose, so each is compared only with itself.
	for _, counts := range byDatacenter {
		row.Balance = max(row.Balance, imbalance(counts))
	}
	return row
}

// imbalance is the largest count divided by the mean, or 0 if all counts are 0.
func imbalance(counts []int) float64 {
	sum := 0
	for _, n := range counts {
		sum += n
	}
	return float64(slices.Max(counts)*len(counts)) / float64(max(sum, 1))
}

// Shares counts the ranges that each member owns, and the ranges of which it holds a replica in any
// of the placements.
func Shares(r *ring.Ring, placements ...int) (owned, held []int) {
	owned = make([]int, r.Members())
	ranges := make([]token.Set, r.Members())
	for rng := range token.RangeID(token.Ranges) {
		owned[r.Owner(rng)]++
		for _, placement := range placements {
			for _, m := range r.Replicas(placement, rng) {
				ranges[m].Add(rng)
			}
		}
	}
	for _, set := range ranges {
		held = append(held, set.Len())
	}
	return owned, held
}

// Keyspaces counts each keyspace's replicas by datacenter, and returns the keyspaces' placements.
func Keyspaces(doc *document.Document, v *schema.View) (all []admin.Keyspace, placements []int) {
	counted := map[int][]admin.DatacenterReplicas{} // many keyspaces share a placement
	for _, k := range doc.Schema.Keyspaces {
		placement, ok := v.PlacementOf(k.Name)
		if !ok || k.Offline() { // the view may be a version behind
			continue
		}
		if counted[placement] == nil {
			counted[placement] = replicasByDatacenter(v.Ring, placement)
			placements = append(placements, placement)
		}
		all = append(all, admin.Keyspace{Name: k.Name, Strategy: k.Replication.Strategy, Replicas: counted[placement]})
	}
	return all, placements
}

func replicasByDatacenter(r *ring.Ring, placement int) (all []admin.DatacenterReplicas) {
	shares := doctor.Shares(r, placement)
	for _, datacenter := range slices.Sorted(maps.Keys(shares)) {
		share := shares[datacenter]
		all = append(all, admin.DatacenterReplicas{Datacenter: datacenter, Min: share.Min, Max: share.Max})
	}
	return all
}
