package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/ring/token"
)

// checkTolerance says which quorums the loss of one node, or of one zone, would end. It judges the
// placement, as if all members were up. Its findings are notes, because an operator may have chosen
// that placement.
func (e *exam) checkTolerance() {
	// Nobody expects a single node to survive its own loss. During a topology change, the placement is temporary.
	if e.alone() || e.View.Ring.Change() != nil {
		return
	}
	byNode := exposure{}
	var needed []*Member
	for i := range e.Members {
		m := &e.Members[i]
		if lost := e.exposureTo([]*Member{m}); len(lost) > 0 {
			needed = append(needed, m)
			byNode.include(lost)
		}
	}
	if len(byNode) > 0 {
		e.add(e.nodeTolerance(needed, byNode))
	}
	for _, zone := range e.zones() {
		lost := e.exposureTo(zone)
		// More zones do not help a quorum that one node can end.
		maps.DeleteFunc(lost, func(q quorumID, _ *lostQuorum) bool { return byNode[q] != nil })
		if len(lost) > 0 {
			e.add(e.zoneTolerance(zone, lost))
		}
	}
}

func (e *exam) nodeTolerance(needed []*Member, lost exposure) client.Finding {
	f := client.Finding{
		Check: "node-tolerance", Severity: client.SeverityNote, Nodes: ids(needed),
		Summary: "The loss of one node would end quorums",
		Detail: fmt.Sprintf("It could leave %s. To survive the loss of a node, a quorum needs three replicas, and the catalog needs three members.",
			lost),
		Fixes: []client.Fix{e.anywhere("See the nodes, and each keyspace's replication factor", "dunlin layout")},
	}
	if lost[catalogMajority] != nil {
		f.Fixes = append(f.Fixes, e.anywhere("Add a node", "dunlin node invite"))
	}
	return f
}

func (e *exam) zoneTolerance(zone []*Member, lost exposure) client.Finding {
	name := zone[0].Zone
	if len(e.nodesByDatacenter()) > 1 {
		name += " of datacenter " + zone[0].Datacenter
	}
	return client.Finding{
		Check: "zone-tolerance", Severity: client.SeverityNote, Nodes: ids(zone),
		Summary: fmt.Sprintf("The loss of zone %s would end quorums", name),
		Detail: fmt.Sprintf("It would leave %s. A quorum survives the loss of a zone that has fewer than half of its replicas or members, "+
			"which takes at least three zones.", lost),
		Fixes: []client.Fix{e.anywhere("See the zones, and the replicas that their nodes hold", "dunlin layout")},
	}
}

// zones lists the members of each zone. It leaves out the only zone of a datacenter if that zone has
// a default name: the operator has then said nothing about which nodes fail together.
func (s *Snapshot) zones() [][]*Member {
	byDatacenter := map[string]map[string][]*Member{}
	for i := range s.Members {
		m := &s.Members[i]
		if byDatacenter[m.Datacenter] == nil {
			byDatacenter[m.Datacenter] = map[string][]*Member{}
		}
		byDatacenter[m.Datacenter][m.Zone] = append(byDatacenter[m.Datacenter][m.Zone], m)
	}
	var all [][]*Member
	for _, datacenter := range slices.Sorted(maps.Keys(byDatacenter)) {
		zones := byDatacenter[datacenter]
		for _, name := range slices.Sorted(maps.Keys(zones)) {
			isDefault := name == document.DefaultZone || name == document.FormerZone
			if len(zones) > 1 || !isDefault {
				all = append(all, zones[name])
			}
		}
	}
	return all
}

// quorumID names the quorum of a placement, by its first keyspace. The datacenter is empty for the
// quorum of all replicas.
type quorumID struct{ keyspace, datacenter string }

// catalogMajority stands for the majority of the catalog's voters.
var catalogMajority = quorumID{}

// exposure is the quorums that a loss of members would end.
type exposure map[quorumID]*lostQuorum

func (s *Snapshot) exposureTo(loss []*Member) exposure {
	gone := make([]bool, len(s.Members))
	for _, m := range loss {
		i, _ := s.View.Ring.Index(m.ID)
		gone[i] = true
	}
	without := outage{
		serves: func(member uint16, _ token.RangeID) bool { return !gone[member] },
		blamed: func(member uint16) bool { return gone[member] },
	}
	lost := exposure{}
	for _, q := range s.lostQuorums(without, nil) {
		lost[quorumID{q.keyspaces[0], q.datacenter}] = q
	}
	if up, voters := s.majority(func(member uint16) bool { return !gone[member] }); 2*up <= voters {
		lost[catalogMajority] = &lostQuorum{}
	}
	return lost
}

// include keeps the worse case of each quorum.
func (x exposure) include(other exposure) {
	for id, q := range other {
		if x[id] == nil || q.ranges > x[id].ranges {
			x[id] = q
		}
	}
}

// String completes "It would leave".
func (x exposure) String() string {
	order := func(a, b quorumID) int {
		return cmp.Or(cmp.Compare(a.keyspace, b.keyspace), cmp.Compare(a.datacenter, b.datacenter))
	}
	var parts []string
	for _, id := range slices.SortedFunc(maps.Keys(x), order) {
		if id == catalogMajority {
			parts = append(parts, "no majority for changes of schema, users and topology")
		} else {
			parts = append(parts, x[id].String())
		}
	}
	return strings.Join(parts, "; ")
}
