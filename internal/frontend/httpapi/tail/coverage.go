package tail

import (
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// uncovered lists the quorum writes that the watermarks of a level do not cover through this node; nil
// if there are none. During a change of the replication, that is by the old factors and by the new.
func (t *Tailer) uncovered(read quorum.Level) *client.Uncovered {
	v := t.env.View()
	if v == nil {
		return nil
	}
	placement, ok := v.PlacementOf(schema.BuiltinKeyspace)
	if !ok {
		return nil
	}
	replications := slices.DeleteFunc([]ring.Factors{v.Ring.Factors(placement), v.Ring.NextFactors(placement)},
		func(f ring.Factors) bool { return len(f) < 2 })
	if len(replications) == 0 {
		return nil
	}
	var local string
	var datacenters []string
	for i := range uint16(v.Ring.Members()) {
		m := v.Ring.Member(i)
		datacenters = append(datacenters, m.Datacenter)
		if m.ID == t.env.Self {
			local = m.Datacenter
		}
	}
	slices.Sort(datacenters)
	return uncoveredBy(asked{read, local}, replications, slices.Compact(datacenters))
}

// asked is a level, and the datacenter of the node that coordinates it.
type asked struct {
	level      quorum.Level
	datacenter string
}

// uncoveredBy lists the quorum writes, through nodes of some datacenters, that a read can miss.
func uncoveredBy(read asked, replications []ring.Factors, datacenters []string) *client.Uncovered {
	misses := func(write asked) bool {
		return slices.ContainsFunc(replications, func(f ring.Factors) bool { return !overlap(read, write, f) })
	}
	var u client.Uncovered
	for _, level := range []quorum.Level{quorum.EachQuorum, quorum.Quorum} {
		if misses(asked{level: level}) {
			u.Levels = append(u.Levels, level.String())
		}
	}
	for _, datacenter := range datacenters {
		if misses(asked{quorum.LocalQuorum, datacenter}) {
			u.Datacenters = append(u.Datacenters, datacenter)
		}
	}
	if len(u.Datacenters) > 0 {
		u.Levels = append(u.Levels, quorum.LocalQuorum.String())
	}
	if len(u.Levels) == 0 {
		return nil
	}
	return &u
}

// overlap reports whether two requests always share a replica: together they need more replicas than
// one datacenter has, or than all have.
func overlap(a, b asked, factors ring.Factors) bool {
	crowded := func(f ring.Factor) bool { return a.needIn(f)+b.needIn(f) > f.Replicas }
	return slices.ContainsFunc(factors, crowded) || a.need(factors)+b.need(factors) > factors.Sum()
}

// needIn is how many replicas must be in one datacenter.
func (a asked) needIn(f ring.Factor) int {
	isLocal := a.level == quorum.LocalOne || a.level == quorum.LocalQuorum
	if a.level != quorum.EachQuorum && (!isLocal || a.datacenter != f.Datacenter) {
		return 0
	}
	need, _ := a.level.Need(f.Replicas) // only a number can be too large
	return need
}

// need is how many replicas are needed in all.
func (a asked) need(factors ring.Factors) (sum int) {
	for _, f := range factors {
		sum += a.needIn(f)
	}
	if sum > 0 {
		return sum
	}
	// A local level counts all replicas too, if its datacenter has none. A number that is too large
	// reads nothing.
	sum, _ = a.level.Need(factors.Sum())
	return sum
}
