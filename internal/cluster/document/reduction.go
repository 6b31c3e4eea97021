package document

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Reduction is the redundancy that a change of replication gives up. Nodes delete the replicas that
// they no longer hold by themselves, so the sender must learn of it.
type Reduction struct {
	Datacenters []string // that have replicas, and will have none
	Warnings    []string
}

// ReductionOf compares the replicas that a keyspace has in a view with those of another replication.
func ReductionOf(v *schema.View, keyspace string, to ring.Placement) (r Reduction) {
	placement, ok := v.PlacementOf(keyspace)
	if !ok {
		return r
	}
	held, total := replicasByDatacenter(v.Ring, placement)
	for _, datacenter := range slices.Sorted(maps.Keys(held)) {
		// SimpleStrategy names no datacenters, and uses all.
		if to.Strategy == ring.SimpleStrategy || to.Factors[datacenter] > 0 {
			continue
		}
		replicas := units.Count(held[datacenter], "replica", "replicas")
		if v.Keyspace(keyspace).Replication.Strategy == ring.SimpleStrategy {
			replicas = "up to " + replicas
		}
		r.Datacenters = append(r.Datacenters, datacenter)
		r.Warnings = append(r.Warnings, fmt.Sprintf("the new replication of keyspace %s leaves out datacenter %s: its copy of the keyspace (%s of each row) will be DELETED. "+
			"To keep a datacenter, name it with its factor in every change of replication", keyspace, datacenter, replicas))
	}
	if to.Factor() == 1 && total > 1 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("keyspace %s will have only one replica of each row. "+
			"Requests then fail while a node is down, and the loss of one disk loses rows permanently", keyspace))
	}
	return r
}

// replicasByDatacenter returns the most replicas that a range has in each datacenter, and in all
// together. Replicas that a topology change is filling count too.
func replicasByDatacenter(r *ring.Ring, placement int) (most map[string]int, total int) {
	most = map[string]int{}
	for rng := range token.RangeID(token.Ranges) {
		for _, replicas := range [][]uint16{r.Current(placement, rng), r.Next(placement, rng)} {
			counts := map[string]int{}
			for _, member := range replicas {
				datacenter := r.Member(member).Datacenter
				counts[datacenter]++
				most[datacenter] = max(most[datacenter], counts[datacenter])
			}
			total = max(total, len(replicas))
		}
	}
	return most, total
}
