package target

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// topology is the number of nodes in each datacenter.
type topology map[string]int

func topologyOf(d *document.Document) topology {
	nodes := topology{}
	for _, m := range d.Layout.Members {
		if m.State != ring.Joining {
			nodes[m.Datacenter]++
		}
	}
	return nodes
}

// in counts the nodes of a datacenter; the empty name is anywhere, as in ring.Placement.
func (t topology) in(datacenter string) (nodes int) {
	if datacenter != "" {
		return t[datacenter]
	}
	for _, n := range t {
		nodes += n
	}
	return nodes
}

// suggest is a value of --replication that fits the cluster.
func (t topology) suggest() string {
	const usualFactor = 3
	if len(t) == 1 {
		return fmt.Sprint(min(t.in(""), usualFactor))
	}
	var factors []string
	for _, dc := range slices.Sorted(maps.Keys(t)) {
		factors = append(factors, fmt.Sprintf("%s=%d", dc, min(t[dc], usualFactor)))
	}
	return strings.Join(factors, ",")
}

// shortage says where a placement wants more replicas than there are nodes, and whether there are
// too few even for a quorum. It is empty if all replicas have a node.
func (t topology) shortage(p ring.Placement) (text string, noQuorum bool) {
	for _, dc := range slices.Sorted(maps.Keys(p.Factors)) {
		factor, nodes := p.Factors[dc], t.in(dc)
		switch {
		case nodes >= factor:
			continue
		case nodes == 0:
			text = fmt.Sprintf("replicas in the datacenter %q, and this cluster has only %q", dc, slices.Sorted(maps.Keys(t)))
		case dc == "":
			text = fmt.Sprintf("%d replicas, and this cluster has nodes for %d", factor, nodes)
		default:
			text = fmt.Sprintf("%d replicas in the datacenter %q, which has nodes for %d", factor, dc, nodes)
		}
		if nodes <= factor/2 {
			return text, true
		}
	}
	return text, false
}

// override applies RestoreRequest.Replication to the placement that a keyspace had.
func (t topology) override(was ring.Placement, factors map[string]int) (ring.Placement, error) {
	factor, anywhere := factors[""]
	switch {
	case len(factors) == 0:
		return was.After(), nil
	case !anywhere:
		return ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: factors}, nil
	case was.Strategy == ring.SimpleStrategy:
		return ring.Placement{Strategy: ring.SimpleStrategy, Factors: factors}, nil
	case len(t) != 1 || len(factors) != 1:
		return was, refusef("the cluster has several datacenters: give a factor for each, such as --replication %s", t.suggest())
	}
	only := slices.Collect(maps.Keys(t))[0]
	return ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{only: factor}}, nil
}

// placeKeyspaces returns the keyspaces of a request that are missing, with the replication that
// they get. It refuses any whose rows could not be written at a quorum.
func placeKeyspaces(d *document.Document, req *protocol.RestoreRequest) (missing []schema.Keyspace, notes []string, err error) {
	nodes := topologyOf(d)
	for _, k := range req.Keyspaces {
		wanted, err := nodes.override(k.Replication, req.Replication)
		if err != nil {
			return nil, nil, err
		}
		if existing := d.Schema.Keyspace(k.Name); existing != nil {
			if text, noQuorum := nodes.shortage(existing.Replication); noQuorum {
				return nil, nil, refusef(`keyspace %s wants %s: add nodes, or lower the factor with "dunlin keyspace replication" `+
					"(--replication applies only to keyspaces that the restore creates)", k.Name, text)
			}
			if !existing.Replication.After().Equal(wanted) {
				notes = append(notes, fmt.Sprintf("keyspace %s exists, and keeps its replication (%s)", k.Name, existing.Replication.After()))
			}
			continue
		}
		text, noQuorum := nodes.shortage(wanted)
		if noQuorum {
			return nil, nil, refusef("keyspace %s wants %s: give a replication that fits, such as --replication %s", k.Name, text, nodes.suggest())
		}
		if text != "" {
			notes = append(notes, fmt.Sprintf("keyspace %s wants %s: add nodes, or restore with --replication %s", k.Name, text, nodes.suggest()))
		}
		k.Replication = wanted
		missing = append(missing, k)
	}
	return missing, notes, nil
}
