package roster

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// reach is how much of the built-in keyspace a node can serve at a quorum. Readiness goes by
// it alone: a keyspace with one replica must not take nodes out of a load balancer.
type reach struct {
	ranges int // those with a quorum
	local  int // those with a quorum of the replicas in this node's datacenter
	most   int // replicas that are alive of any range
	need   int // for a quorum; 0: the node is no member
}

// Isolation says why this node has neither a quorum nor a local one in any range; nil if it has,
// or is no member.
func (r *Roster) Isolation() error {
	v := r.env.Catalog.View()
	if v == nil {
		return nil
	}
	now := reachOf(v, r.env.Catalog.Self(), r.aliveMembers(v))
	if now.ranges+now.local > 0 || now.need == 0 {
		return nil
	}
	return fmt.Errorf("this node reaches at most %d of the %d replicas that a quorum needs, in every range", now.most, now.need)
}

// aliveMembers tells for each member of a view whether it is alive.
func (r *Roster) aliveMembers(v *schema.View) []bool {
	alive := make([]bool, v.Ring.Members())
	for i := range alive {
		alive[i] = r.AliveOrSelf(v.Ring.Member(uint16(i)).ID)
	}
	return alive
}

// aliveReplicas are those replicas of a range that are alive.
func aliveReplicas(at *quorum.Place, alive []bool) (found quorum.Replicas) {
	for i, member := range at.Ring.Writers(at.Placement, at.Range) {
		if alive[member] {
			found.Add(i)
		}
	}
	return found
}

// RangesWithoutQuorum counts the ranges in which at least one keyspace has no quorum now.
func (r *Roster) RangesWithoutQuorum() int {
	v := r.env.Catalog.View()
	if v == nil {
		return 0
	}
	return withoutQuorum(v, r.env.Catalog.Self(), r.aliveMembers(v))
}

// withoutQuorum counts the ranges in which at least one keyspace has no quorum of live replicas.
func withoutQuorum(v *schema.View, self ring.NodeID, alive []bool) (ranges int) {
	at := quorum.Place{Ring: v.Ring, Self: self}
	var buf [4]quorum.Set
	for at.Range = range token.RangeID(token.Ranges) {
		for at.Placement = range v.Ring.Placements() {
			sets, err := quorum.Quorum.Reads(buf[:], &at)
			if err != nil || !sets.Reached(aliveReplicas(&at, alive)) {
				ranges++
				break
			}
		}
	}
	return ranges
}

// reachOf is what a node can serve while some members are alive.
func reachOf(v *schema.View, self ring.NodeID, alive []bool) (r reach) {
	at := quorum.Place{Ring: v.Ring, Placement: v.TableNamed(schema.BuiltinKeyspace, "events").Placement, Self: self}
	var room [4]quorum.Set
	for at.Range = range token.RangeID(token.Ranges) {
		found := aliveReplicas(&at, alive)
		if sets, err := quorum.Quorum.Reads(room[:], &at); err == nil {
			r.need, r.most = sets[0].Need, max(r.most, (sets[0].Members&found).Len())
			if sets.Reached(found) {
				r.ranges++
			}
		}
		if sets, err := quorum.LocalQuorum.Reads(room[:], &at); err == nil && sets.Reached(found) {
			r.local++
		}
	}
	return r
}
