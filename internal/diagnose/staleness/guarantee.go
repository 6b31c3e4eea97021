package staleness

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// topology is what a placement's levels mean in one ring.
type topology struct {
	ring      *ring.Ring
	placement int
	// writes and reads are the levels that are worth comparing, weakest first. Each of reads
	// counts one set of replicas, which scratch.recordLags relies on.
	writes, reads []quorum.Level
	// coordinators has one member of each datacenter: local levels depend on nothing else.
	coordinators []ring.NodeID
}

func newTopology(r *ring.Ring, placement int) *topology {
	t := &topology{ring: r, placement: placement}
	seen := map[string]bool{}
	for i := range uint16(r.Members()) {
		if m := r.Member(i); !seen[m.Datacenter] {
			seen[m.Datacenter] = true
			t.coordinators = append(t.coordinators, m.ID)
		}
	}
	factors := r.Factors(placement)
	switch {
	case len(factors) > 1:
		// local_one is left out: it is never staler than one, for writes or reads.
		t.writes = []quorum.Level{quorum.One, quorum.LocalQuorum, quorum.Quorum, quorum.EachQuorum, quorum.All}
		t.reads = []quorum.Level{quorum.One, quorum.LocalQuorum, quorum.Quorum, quorum.All}
	case factors.Sum() > 3:
		t.writes = []quorum.Level{quorum.One, quorum.Two, quorum.Quorum, quorum.All}
		t.reads = t.writes
	default:
		t.writes = []quorum.Level{quorum.One, quorum.Quorum, quorum.All}
		t.reads = t.writes
	}
	return t
}

// writeSets returns a write's quorum in the memory of into. It is empty if the level is impossible.
func (t *topology) writeSets(into quorum.Sets, l quorum.Level, id token.RangeID, coordinator ring.NodeID) quorum.Sets {
	sets, err := l.Writes(into, &quorum.Place{Ring: t.ring, Placement: t.placement, Range: id, Self: coordinator})
	if err != nil {
		return into[:0]
	}
	return sets
}

// readSets is writeSets for a read.
func (t *topology) readSets(into quorum.Sets, l quorum.Level, id token.RangeID, coordinator ring.NodeID) quorum.Sets {
	sets, err := l.Reads(into, &quorum.Place{Ring: t.ring, Placement: t.placement, Range: id, Self: coordinator})
	if err != nil {
		return into[:0]
	}
	return sets
}

// distinctRanges returns one range of each replica set.
func (t *topology) distinctRanges() (ids []token.RangeID) {
	seen := map[uint16]bool{}
	for id := range token.RangeID(token.Ranges) {
		if set := t.ring.SetOf(t.placement, id); !seen[set] {
			seen[set] = true
			ids = append(ids, id)
		}
	}
	return ids
}

// guarantee is what a level means for reads or for writes, in the worst range and datacenter.
type guarantee struct {
	survives  Tolerance
	spare     int // further nodes that may fail, beside those that are down
	available bool
	replicas  int             // that have responded
	quorums   [][]quorum.Sets // by distinct range, then by coordinator
}

// setsFunc is topology.writeSets or topology.readSets.
type setsFunc func(into quorum.Sets, l quorum.Level, id token.RangeID, coordinator ring.NodeID) quorum.Sets

// guarantee works out a level. up tells for each member whether it is reachable.
func (t *topology) guarantee(setsOf setsFunc, l quorum.Level, up []bool) guarantee {
	g := guarantee{available: true, spare: math.MaxInt, replicas: math.MaxInt, survives: Tolerance{Nodes: math.MaxInt, Zones: math.MaxInt}}
	for _, id := range t.distinctRanges() {
		var alive quorum.Replicas
		zones := map[[2]string]quorum.Replicas{}
		for i, member := range t.ring.Writers(t.placement, id) {
			if up[member] {
				alive.Add(i)
			}
			m := t.ring.Member(member)
			zones[[2]string{m.Datacenter, m.Zone}] |= 1 << i
		}
		var quorums []quorum.Sets
		for _, coordinator := range t.coordinators {
			sets := setsOf(nil, l, id, coordinator)
			quorums = append(quorums, sets)
			g.available = g.available && len(sets) > 0 && sets.Reached(alive)
			g.replicas = min(g.replicas, fewestAmong(sets, sets.Members()))
			if len(sets) == 0 {
				g.survives = Tolerance{}
				g.spare = 0
			}
			for _, set := range sets {
				g.survives.Nodes = min(g.survives.Nodes, max(0, set.Members.Len()-set.Need))
				g.spare = min(g.spare, max(0, (set.Members&alive).Len()-set.Need))
				g.survives.Zones = min(g.survives.Zones, zonesToSpare(set, zones))
			}
		}
		g.quorums = append(g.quorums, quorums)
	}
	return g
}

// zonesToSpare is how many zones a set may lose, whichever they are.
func zonesToSpare(set quorum.Set, zones map[[2]string]quorum.Replicas) (spare int) {
	largestFirst := slices.SortedFunc(maps.Values(zones), func(a, b quorum.Replicas) int {
		return cmp.Compare((b & set.Members).Len(), (a & set.Members).Len())
	})
	left := set.Members
	for _, zone := range largestFirst {
		left &^= zone
		if left.Len() < set.Need {
			break
		}
		spare++
	}
	return spare
}

// overlap tells whether every read must meet a replica that has acknowledged every earlier write.
func overlap(write, read guarantee) Overlap {
	result := OverlapAlways
	for i := range write.quorums {
		for writer, w := range write.quorums[i] {
			for reader, r := range read.quorums[i] {
				switch {
				case intersect(w, r):
				case writer == reader:
					return OverlapNever
				default:
					result = OverlapDatacenter
				}
			}
		}
	}
	return result
}

// intersect reports whether any replicas that reach a have one in common with any that reach b.
func intersect(a, b quorum.Sets) bool {
	for _, pair := range [...][2]quorum.Sets{{a, b}, {b, a}} {
		for _, set := range pair[0] {
			if set.Need+fewestAmong(pair[1], set.Members) > set.Members.Len() {
				return true
			}
		}
	}
	return false
}

// fewestAmong is how many of some replicas are needed to reach sets, at least. The sets of the
// current replicas are disjoint, one for each datacenter, and so are those of the next replicas.
func fewestAmong(sets quorum.Sets, among quorum.Replicas) int {
	var current, next int
	for _, set := range sets {
		need := max(0, set.Need-(set.Members&^among).Len())
		if set.Next {
			next += need
		} else {
			current += need
		}
	}
	return max(current, next)
}
