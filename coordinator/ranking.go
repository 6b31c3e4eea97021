package coordinator

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/fanout"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// target says which replicas a request is for.
type target struct {
	level  quorum.Level
	ranges token.Set
	write  bool          // the quorum is that of a write: of both the current and the next replicas
	among  []ring.NodeID // the only replicas that may be asked; empty: all
	// spread chooses by chance among the replicas in this datacenter, for requests whose work far
	// outweighs their messages. Only first, if it is set, comes before them.
	spread bool
	first  ring.NodeID
}

// rangeOf is the set of the one range that has a token.
func rangeOf(t token.Token) (s token.Set) {
	s.Add(t.Range())
	return s
}

// distance orders replicas: by tier, within that by latency in steps of a quarter, and then by
// chance, so that equally near ones share the load. These are its three bytes, from the highest.
type distance uint32

// The tiers.
const (
	sameNode distance = (iota + 1) << 16
	sameZone
	sameDatacenter
	otherDatacenter
	avoided // it has refused lately, or lets writes wait
	unreachable
)

// ranking measures the distances of members for one request.
type ranking struct {
	c      *Coordinator
	self   *ring.Member
	now    time.Time
	random rand.PCG // its own, so that requests share no lock
}

// notMember stands for a coordinator that is not in the ring. It has no zone or datacenter.
var notMember ring.Member

func (r *ranking) distance(m *ring.Member, t *target) distance {
	c := r.c
	if !c.reachable(m.ID) {
		return unreachable
	}
	latency, refuses := c.latencies.Replica(m.ID, r.now)
	var tier distance
	switch {
	case t.spread && m.ID == t.first:
		return sameNode
	case refuses || !c.alive(m.ID):
		tier = avoided
	case t.spread && m.Datacenter == r.self.Datacenter:
		tier, latency = sameDatacenter, 0
	case m.ID == c.env.Self:
		return sameNode
	case m.Datacenter != r.self.Datacenter:
		tier = otherDatacenter
	case m.Zone != r.self.Zone:
		tier = sameDatacenter
	default:
		tier = sameZone
	}
	return tier | distance(bucketOf(latency))<<8 | distance(uint8(r.random.Uint64()))
}

// replicaSets groups a target's ranges by their replicas, and lists those that count toward the level
// and can be reached, nearest first. The error says that a set has too few of them.
func (e *execution) replicaSets(t *target) ([]fanout.Set, error) {
	at := quorum.Place{Ring: e.view.Ring, Placement: e.table.Placement, Self: e.c.env.Self}
	rank := ranking{c: e.c, self: &notMember, now: time.Now()}
	rank.random.Seed(0, e.c.shuffles.Add(1))
	if i, ok := at.Ring.Index(at.Self); ok {
		rank.self = at.Ring.Member(i)
	}
	// By member, measured once, so that all sets prefer the same nodes. It is on the stack up to 64.
	distances := append(make([]distance, 0, 64), make([]distance, at.Ring.Members())...)

	// The sets share two blocks of memory: a small table has more of them than rows.
	count := min(at.Ring.Sets(at.Placement), t.ranges.Len())
	sets := make([]fanout.Set, 0, count)
	quorums := make(quorum.Sets, 0, count)
	var replicas []fanout.Replica
	left := t.ranges
	for more := count > 0; more; {
		at.Range, _ = left.From(at.Range)
		needed, err := t.quorum(quorums, &at)
		if err != nil {
			return nil, err
		}
		quorums = needed[len(needed):]

		writers := at.Ring.Writers(at.Placement, at.Range)
		var reachable quorum.Replicas
		order := make([]int, 0, 16) // positions in writers
		for i := range needed.Members().All() {
			node := writers[i]
			member := at.Ring.Member(node)
			if distances[node] == 0 {
				distances[node] = rank.distance(member, t)
			}
			if e.sick.has(member.ID) {
				continue
			}
			if distances[node] != unreachable && (len(t.among) == 0 || slices.Contains(t.among, member.ID)) {
				reachable.Add(i)
				order = append(order, i)
			}
		}
		if err := needed.Unavailable(reachable); err != nil {
			err.Receipt = e.addOthers(e.newReceipt(at.Range, t.level))
			return nil, e.blameSick(err, writers)
		}
		slices.SortFunc(order, func(i, j int) int { return cmp.Compare(distances[writers[i]], distances[writers[j]]) })
		needed.Reorder(order)

		replicas = slices.Grow(replicas[len(replicas):], len(order)*(count-len(sets)))
		for _, i := range order {
			d := distances[writers[i]]
			replicas = append(replicas, fanout.Replica{Node: writers[i], Local: d == sameNode, Far: d >= otherDatacenter})
		}
		sets = append(sets, fanout.Set{Ranges: left, Replicas: replicas, Quorum: needed})
		more = len(sets) < count && split(&sets[len(sets)-1].Ranges, &left, at.Ring.Alike(at.Placement, at.Range))
	}
	return sets, nil
}

// split divides the ranges in rest: those in keep go to kept, and the others stay. It reports whether
// any stay. One pass in place is cheaper than the methods of token.Set, which copy.
func split(kept, rest *token.Set, keep token.Set) bool {
	var others uint64
	for word := range rest {
		kept[word] = rest[word] & keep[word]
		rest[word] &^= keep[word]
		others |= rest[word]
	}
	return others != 0
}

func (t *target) quorum(into quorum.Sets, at *quorum.Place) (quorum.Sets, error) {
	if t.write {
		return t.level.Writes(into, at)
	}
	return t.level.Reads(into, at)
}
