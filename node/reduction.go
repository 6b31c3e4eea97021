package node

import (
	"cmp"

	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
)

// warnOfReduction tells the plan of a change of replication which redundancy the change gives up.
func warnOfReduction(plan *client.LayoutPlan, v *schema.View, r *client.ChangeRequest) {
	if r.Kind != client.KindReplication || v == nil {
		return
	}
	k := v.Keyspace(r.Keyspace)
	if k == nil {
		return
	}
	to := ring.Placement{Strategy: cmp.Or(r.Strategy, k.Target().Strategy), Factors: r.Factors}
	reduction := document.ReductionOf(v, k.Name, to)
	plan.DroppedDatacenters = reduction.Datacenters
	plan.Warnings = append(plan.Warnings, reduction.Warnings...)
}
