package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Share is how many replicas of a range a datacenter holds. The two numbers differ under
// SimpleStrategy, which places replicas without regard to datacenters.
type Share struct{ Min, Max int }

// Shares counts the replicas of a placement that serve reads, in each datacenter that has members.
func Shares(r *ring.Ring, placement int) map[string]Share {
	shares := map[string]Share{}
	for i := range r.Members() {
		shares[r.Member(uint16(i)).Datacenter] = Share{Min: r.Members()}
	}
	for datacenter, share := range shares {
		for rng := range token.RangeID(token.Ranges) {
			local := 0
			for _, m := range r.Replicas(placement, rng) {
				if r.Member(m).Datacenter == datacenter {
					local++
				}
			}
			share = Share{Min: min(share.Min, local), Max: max(share.Max, local)}
		}
		shares[datacenter] = share
	}
	return shares
}

// checkDatacenters finds the keyspaces that a datacenter could not serve if the others were lost.
// Nothing else shows this gap: without local replicas, local_quorum asks another datacenter (ADR 33).
func (e *exam) checkDatacenters() {
	nodes := e.nodesByDatacenter()
	if len(nodes) < 2 {
		return
	}
	groups := keyspacesByPlacement(e.View, nil)
	for _, placement := range slices.Sorted(maps.Keys(groups)) {
		factors := e.View.Ring.Factors(placement)
		quorum := factors.Sum()/2 + 1
		shares := Shares(e.View.Ring, placement)
		for _, datacenter := range slices.Sorted(maps.Keys(nodes)) {
			// checkShortages reports a datacenter that lacks replicas which the keyspace asks for.
			if factors.In(datacenter) > 0 || shares[datacenter].Min >= quorum {
				continue
			}
			for _, keyspace := range groups[placement] {
				f := dependence(keyspace, datacenter, shares[datacenter], quorum)
				f.Fixes = e.replicateTo(keyspace, datacenter, factors, nodes)
				e.add(f)
			}
		}
	}
}

// nodesByDatacenter counts the members that stay in the cluster.
func (e *exam) nodesByDatacenter() map[string]int {
	nodes := map[string]int{}
	for _, m := range e.where(func(m *Member) bool { return m.State == ring.Normal }) {
		nodes[m.Datacenter]++
	}
	return nodes
}

// dependence says what a datacenter loses with the other datacenters.
func dependence(keyspace, datacenter string, share Share, quorum int) client.Finding {
	lack := fmt.Sprintf("Keyspace %s has no replicas in datacenter %s", keyspace, datacenter)
	if share.Max > 0 {
		lack = fmt.Sprintf("Keyspace %s uses SimpleStrategy, and datacenter %s holds no quorum of some ranges", keyspace, datacenter)
	}
	f := client.Finding{
		Check: "datacenter-replicas", Severity: client.SeverityWarning, Keyspace: keyspace,
		Summary: lack,
		Detail: fmt.Sprintf("Requests at local_quorum there depend on another datacenter, and fail if that is lost. "+
			"If this is intended, pass --ignore-keyspace %s.", Quote(keyspace)),
	}
	// A node is ready while it reaches a quorum of any range of the built-in keyspace.
	if keyspace == schema.BuiltinKeyspace && share.Max < quorum {
		f.Check = "datacenter-readiness"
		f.Detail = fmt.Sprintf("If the other datacenters are lost, the nodes of %s fail /readyz and leave their load balancer, "+
			"even if they hold all other keyspaces. They also cannot serve events or keys.", datacenter)
	}
	return f
}

// replicateTo is the fix that gives a keyspace replicas in every datacenter. A datacenter without a
// factor gets the keyspace's largest factor, as far as it has nodes.
func (e *exam) replicateTo(keyspace, lacking string, present ring.Factors, nodes map[string]int) []client.Fix {
	factors := e.finalFactors(keyspace, present)
	if factors[lacking] > 0 {
		return []client.Fix{e.anywhere("Wait for the change of replication that adds the replicas", "dunlin layout status --watch")}
	}
	largest := 0
	for _, factor := range factors {
		largest = max(largest, factor)
	}
	var terms []string
	for _, datacenter := range slices.Sorted(maps.Keys(nodes)) {
		factor := factors[datacenter]
		if factor == 0 {
			factor = min(largest, nodes[datacenter])
		}
		terms = append(terms, fmt.Sprintf("%s=%d", datacenter, factor))
	}
	command := fmt.Sprintf("dunlin keyspace replication %s %s --wait", Quote(keyspace), Quote(strings.Join(terms, ",")))
	return []client.Fix{e.anywhere("Copy the keyspace to every datacenter", command)}
}

// finalFactors are a keyspace's factors once its queued or running change is complete. The present
// ones may be those of an intermediate step, which a fix must not make permanent.
func (e *exam) finalFactors(keyspace string, present ring.Factors) map[string]int {
	for _, c := range e.Replication {
		if c.Keyspace == keyspace && c.State != client.ReplicationBlocked {
			return c.To.Factors
		}
	}
	factors := map[string]int{}
	for _, f := range present {
		factors[f.Datacenter] = f.Replicas
	}
	return factors
}
