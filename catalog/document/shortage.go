package document

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/ring"
)

// Shortage is that a keyspace wants more replicas than there are nodes for them. It takes
// writes and reads as far as their levels can be reached, and gets the others as nodes join.
type Shortage struct {
	Keyspace   string
	Datacenter string // empty: of any
	Nodes      int
	Factor     int
	// Unplaced says that there are more nodes than Nodes, which own no ranges. Any topology
	// change gives them some. Release 0.2 could create such a keyspace.
	Unplaced bool
}

// String says what is missing, and what can be done.
func (s Shortage) String() string {
	where, nodes := "", "nodes"
	if s.Datacenter != "" {
		where = " in datacenter " + s.Datacenter
	}
	if s.Unplaced {
		return fmt.Sprintf("keyspace %s needs %d replicas%s, but has %d, because nodes own no ranges: set its current replication again (dunlin keyspace replication)",
			s.Keyspace, s.Factor, where, s.Nodes)
	}
	if s.Nodes == 1 {
		nodes = "node"
	}
	return fmt.Sprintf("keyspace %s needs %d replicas%s, but only %d %s can hold them: start %d more with --join, or lower the replication factor (dunlin keyspace replication)",
		s.Keyspace, s.Factor, where, s.Nodes, nodes, s.Factor-s.Nodes)
}

// Shortages lists the keyspaces that want more replicas than there are nodes: now, or after
// the change on its way. If there is no change, it also lists those with unplaced replicas.
func (d *Document) Shortages(after bool) (all []Shortage) {
	if d.Layout.Change == nil {
		all = d.unplaced()
	}
	for _, few := range d.tooFewNodes(after) {
		listed := slices.ContainsFunc(all, func(s Shortage) bool { return s.Keyspace == few.Keyspace && s.Datacenter == few.Datacenter })
		if !listed {
			all = append(all, few)
		}
	}
	return all
}

func (d *Document) unplaced() (all []Shortage) {
	for _, k := range d.Schema.Keyspaces {
		part, whole := d.Layout.Placeable(k.Replication)
		if whole || k.Offline() {
			continue
		}
		for _, dc := range slices.Sorted(maps.Keys(k.Replication.Factors)) {
			if factor := k.Replication.Factors[dc]; part.Factors[dc] < factor {
				all = append(all, Shortage{Keyspace: k.Name, Datacenter: dc, Nodes: part.Factors[dc], Factor: factor, Unplaced: true})
			}
		}
	}
	return all
}

func (d *Document) tooFewNodes(after bool) (all []Shortage) {
	in := map[string]int{}
	for _, m := range d.Layout.Members {
		if after && m.Stays() || !after && m.State != ring.Joining {
			in[m.Datacenter]++
			in[""]++ // replicas of SimpleStrategy may be anywhere
		}
	}
	for _, k := range d.Schema.Keyspaces {
		if k.Offline() {
			continue
		}
		placed := k.Replication
		if after {
			placed = placed.After()
		}
		for _, dc := range slices.Sorted(maps.Keys(placed.Factors)) {
			if factor := placed.Factors[dc]; in[dc] < factor {
				all = append(all, Shortage{Keyspace: k.Name, Datacenter: dc, Nodes: in[dc], Factor: factor})
			}
		}
	}
	return all
}
