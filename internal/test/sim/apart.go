package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
	"github.com/dunlindb/dunlin/ring"
)

// farLink is what connects two datacenters.
var farLink = network.Profile{MinDelay: 20 * time.Millisecond, MaxDelay: 60 * time.Millisecond, Loss: 0.002, Duplicate: 0.001}

// twoDatacenters has a run in two, with three nodes each and a link that is cut now and then.
func (o *Options) twoDatacenters() {
	o.Apart, o.Nodes, o.Recover = true, 6, false
	if o.Kinds == nil {
		o.Kinds = append(slices.Clone(Everyday), Cut)
	}
}

// datacenters divides machines among the two.
func datacenters(machines int) (one, other []int) {
	for i := range machines {
		if i%2 == 0 {
			one = append(one, i)
		} else {
			other = append(other, i)
		}
	}
	return one, other
}

// separate makes two datacenters, with a slow link between them. Clients work with the
// nodes of theirs.
func (c *Cluster) separate(clients []*client) {
	one, other := datacenters(len(c.machines))
	for i, machines := range [][]int{one, other} {
		for _, m := range machines {
			c.machines[m].datacenter = fmt.Sprint("datacenter", i+1)
		}
		for k, x := range clients {
			if k%2 == i {
				x.near = machines
			}
		}
	}
	c.links = map[direction]*network.Profile{}
	for _, l := range append(c.between(one, other), c.between(other, one)...) {
		c.links[l] = &farLink
		c.net.SetProfile(l[0], l[1], &farLink)
	}
}

// otherDatacenters are replication factors with a datacenter more than the built-in keyspace has
// replicas in, or with one less. One that has not enough nodes is left out: a keyspace may want
// it, but would have to wait for them.
func (m *mover) otherDatacenters(n *node.Node) map[string]int {
	v := n.View()
	now := v.Ring.Factors(v.TableNamed(schema.BuiltinKeyspace, "events").Placement)
	factors := map[string]int{"datacenter1": 3, "datacenter2": 3}
	if len(now) > 1 {
		delete(factors, now[m.rand.IntN(2)].Datacenter)
	}
	nodes := map[string]int{}
	for i := range v.Ring.Members() {
		if member := v.Ring.Member(uint16(i)); member.State == ring.Normal {
			nodes[member.Datacenter]++
		}
	}
	maps.DeleteFunc(factors, func(datacenter string, n int) bool { return nodes[datacenter] < n })
	return factors
}

// levelsApart are what clients of two datacenters write and read at, each with any other.
var levelsApart = []string{"local_quorum", "local_quorum", "local_quorum", "each_quorum", "each_quorum", "quorum", "local_one"}

// span says which replicas answer an operation.
type span struct {
	level      string
	datacenter string // of those that a local majority is of
}

func (o *Op) span() span {
	switch {
	case o.Sloppy || o.Level == "any" || o.Level == "local_one":
		return span{level: "one"}
	case o.Level == "local_quorum":
		return span{o.Level, o.Datacenter}
	}
	return span{level: o.Level}
}

// meets reports whether two operations on a key have a replica in common, whichever answer:
// so the later one must show what the other has written or shown.
//
// Two majorities of the same replicas do, also one of each datacenter with one of all, and with
// a local one. A local majority does not meet one of all, or that of another datacenter.
func (s span) meets(other span) bool {
	const local, each = "local_quorum", "each_quorum"
	switch {
	case s.level == "all" || other.level == "all":
		return true
	case s.level == "one" || other.level == "one":
		return false
	case s.level == local && other.level == local:
		return s.datacenter == other.datacenter
	case s.level == local || other.level == local:
		return s.level == each || other.level == each
	}
	return true
}

// single reports whether one replica answers, which promises nothing of what the next one has.
func (s span) single() bool { return s.level == "one" }
