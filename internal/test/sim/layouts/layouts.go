// Package layouts is the simulator's checker of topologies (layouts): it observes the catalog
// versions that nodes adopt.
//
// Invariants that it checks: a version of the catalog says the same on all nodes; a
// version is followed by the next one alone, so that they form one chain; no range
// ever has fewer replicas than its keyspace wants and nodes can hold, or one twice.
//
// A Watch belongs to one goroutine; it starts none.
package layouts

import (
	"encoding/binary"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Watch remembers what was seen.
type Watch struct {
	versions map[schema.Origin]uint64 // fingerprints, without what is not of the version
	changes  map[uint64]bool
	last     map[ring.NodeID]*schema.View // of each node
	faults   []string
}

// Faults are what was wrong, in sentences.
func (w *Watch) Faults() []string { return w.faults }

// Changes is how many changes were seen on their way.
func (w *Watch) Changes() int { return len(w.changes) }

// See looks at the view of a node.
func (w *Watch) See(node ring.NodeID, v *schema.View) {
	if w.versions == nil {
		w.versions, w.changes, w.last = map[schema.Origin]uint64{}, map[uint64]bool{}, map[ring.NodeID]*schema.View{}
	}
	if w.last[node] == v {
		return // views do not change
	}
	w.last[node] = v
	if c := v.Ring.Change(); c != nil {
		w.changes[c.ID] = true
	}
	print := fingerprint(v)
	was, known := w.versions[v.Origin]
	switch {
	case !known:
		w.versions[v.Origin] = print
		w.check(v)
	case was != print:
		w.faults = append(w.faults, fmt.Sprintf("node %s serves by another version %s than others", node, v.Version))
	}
}

// check looks at the replicas of every range.
func (w *Watch) check(v *schema.View) {
	current, next := map[string]int{}, map[string]int{} // members that hold replicas, by datacenter and in all
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		for _, dc := range []string{m.Datacenter, ""} {
			if m.State != ring.Joining {
				current[dc]++
			}
			if m.Stays() {
				next[dc]++
			}
		}
	}
	if v.Ring.Change() == nil || v.Ring.Change().Phase == ring.Announced {
		next = current
	}
	for _, t := range v.Tables() {
		for id := range token.RangeID(token.Ranges) {
			for _, side := range []struct {
				replicas []uint16
				factor   int
			}{
				{v.Ring.Current(t.Placement, id), wanted(v.Ring.Factors(t.Placement), current)},
				{v.Ring.Next(t.Placement, id), wanted(v.Ring.NextFactors(t.Placement), next)},
			} {
				if distinct := slices.Compact(slices.Sorted(slices.Values(side.replicas))); len(distinct) != side.factor {
					w.faults = append(w.faults, fmt.Sprintf("version %s: range %d of %s has the replicas %v, and wants %d", v.Version, id, t.FullName(), side.replicas, side.factor))
					return
				}
			}
		}
	}
}

// wanted is how many replicas members can hold of those that a keyspace wants.
func wanted(factors ring.Factors, members map[string]int) (n int) {
	for _, f := range factors {
		n += min(f.Replicas, members[f.Datacenter])
	}
	return n
}

// fingerprint sums up who holds what.
func fingerprint(v *schema.View) uint64 {
	h := fnv.New64a()
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		h.Write(m.ID[:])
		h.Write([]byte(string(m.State) + "/" + m.Zone))
	}
	number(h, v.Ring.MaxChangedAt())
	for p := range v.Ring.Placements() {
		for id := range token.RangeID(token.Ranges) {
			for _, list := range [][]uint16{v.Ring.Current(p, id), v.Ring.Next(p, id), v.Ring.Replicas(p, id)} {
				for _, m := range list {
					number(h, uint64(m))
				}
			}
		}
	}
	return h.Sum64()
}

func number(h hash.Hash, n uint64) {
	_, _ = h.Write(binary.AppendUvarint(nil, n)) // it never fails
}
