package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/planning"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Plan says what a change of the layout would move.
func (t *Manager) Plan(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	plan, err := t.planMoves(ctx, r)
	if err == nil && !plan.Done {
		warnOfReduction(&plan, t.env.Catalog.View(), &r)
	}
	return plan, err
}

func (t *Manager) planMoves(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	doc := t.env.Catalog.Document()
	if doc == nil {
		return client.LayoutPlan{}, catalog.ErrNoCatalog
	}
	plan := client.LayoutPlan{Kind: planned(r), Nodes: []client.NodePlan{}}
	doc, err := t.madeWay(doc, &r, &plan)
	if err != nil {
		return plan, err
	}
	with := planning.Plan{Document: *doc, Self: t.env.Catalog.Self(), Alive: t.env.Alive}
	if r.Queue {
		err := t.planReplication(ctx, with, &r, &plan)
		return plan, err
	}
	next, outline, err := with.Outline(&r)
	switch c := doc.Layout.Change; {
	case errors.Is(err, document.ErrUnderway):
		if outline, err = with.OnItsWay(); err != nil {
			return plan, err
		}
		plan.Started, plan.Change = true, c.ID
		plan.GivesUp = r.Kind == client.KindRemove && slices.ContainsFunc(outline.Members, func(m rebalance.MemberOutline) bool {
			return m.ID.String() == r.Node && m.State != ring.Dead
		})
		if err := warnOfLostQuorums(&plan, doc, deadMembers(doc)); err != nil {
			return plan, err
		}
		return plan, t.fill(ctx, &plan, outline)
	case errors.Is(err, document.ErrUnchanged):
		plan.Done = true
		return plan, nil
	case err != nil:
		return plan, err
	case c != nil:
		plan.GivesUp = true
		plan.Warnings = []string{fmt.Sprintf("topology change %d (%s) is in progress, and will no longer wait for node %s; repeat the command when it has finished", c.ID, c.Kind, r.Node)}
	}
	if r.AcceptDataLoss && !plan.GivesUp {
		if plan.Losses, err = t.losses(ctx, doc, &next); err != nil {
			return plan, err
		}
	}
	if err := warnOfLostQuorums(&plan, doc, deadMembers(&next)); err != nil {
		return plan, err
	}
	if r.Kind == client.KindReplace {
		plan.Warnings = append(plan.Warnings, "nothing moves until the new node is started with --join, in the same zone")
	}
	for _, few := range next.Shortages(true) {
		plan.Warnings = append(plan.Warnings, few.String())
	}
	return plan, t.fill(ctx, &plan, outline)
}

// madeWay is the document without a step of replication that a request would return to the queue.
func (t *Manager) madeWay(doc *document.Document, r *client.ChangeRequest, plan *client.LayoutPlan) (*document.Document, error) {
	next, err := doc.MakeWay(r, t.env.Alive)
	if errors.Is(err, document.ErrUnchanged) {
		return doc, nil
	}
	if err != nil {
		return nil, err
	}
	plan.Warnings = append(plan.Warnings, fmt.Sprintf("topology change %d (replication) goes back to the queue, and begins again afterwards", doc.Layout.Change.ID))
	return &next, nil
}

// planReplication fills in the plan of a change of replication that may be queued.
func (t *Manager) planReplication(ctx context.Context, with planning.Plan, r *client.ChangeRequest, plan *client.LayoutPlan) error {
	forecast, err := with.Replication(r)
	if errors.Is(err, document.ErrUnchanged) {
		plan.Done = true
		return nil
	}
	if err != nil {
		return err
	}
	plan.Steps, plan.Queued, plan.Warnings = forecast.Steps, forecast.Queued, forecast.Warnings
	if forecast.Known {
		plan.Started, plan.Change = true, changeFor(&with.Document, r)
	}
	return t.fill(ctx, plan, forecast.Outline)
}

// changeFor is the id of the topology change that serves a request; 0 if none is in progress.
func changeFor(d *document.Document, r *client.ChangeRequest) uint64 {
	c := d.Layout.Change
	if c == nil {
		return 0
	}
	if k := d.Schema.Keyspace(r.Keyspace); r.Queue && k != nil && k.Replication.Next == nil {
		if _, whole := d.Layout.Placeable(k.Replication); whole || k.Queued != nil {
			return 0 // the change is another's
		}
	}
	return c.ID
}

// losses is the data that goes with the members that are dead by the next document. If there
// is any, they must be dead to all members, not only to this one.
func (t *Manager) losses(ctx context.Context, doc, next *document.Document) ([]client.Loss, error) {
	dead := deadMembers(next)
	losses, err := doc.Losses(dead...)
	if err != nil || len(losses) == 0 {
		return nil, err
	}
	return losses, t.env.Catalog.ConfirmDead(ctx, dead)
}

func deadMembers(d *document.Document) (dead []ring.NodeID) {
	for _, m := range d.Layout.Members {
		if m.State == ring.Dead {
			dead = append(dead, m.ID)
		}
	}
	return dead
}

// warnOfLostQuorums tells a plan that gives up dead members in which ranges these hold a quorum.
func warnOfLostQuorums(plan *client.LayoutPlan, doc *document.Document, dead []ring.NodeID) error {
	if plan.GivesUp || plan.Kind != client.KindRemove && plan.Kind != client.KindReplace {
		return nil
	}
	losses, ranges, err := doc.QuorumLosses(dead...)
	if err != nil || ranges == 0 {
		return err
	}
	plan.QuorumLosses = losses
	plan.Warnings = append(plan.Warnings, fmt.Sprintf("the dead nodes hold a quorum or a local quorum in %d of %d ranges. "+
		"Writes that only they had are LOST, although a quorum acknowledged them. That includes conditional writes, so a lease may be granted twice. "+
		"If a dead node's disk is still readable, start that node again instead", ranges, token.Ranges))
	return nil
}

func errQuorumLoss(losses []client.QuorumLoss) error {
	return document.Conflictf("the dead nodes may have the only copies of writes that a quorum acknowledged, as in keyspace %s (the plan lists all): "+
		"start one of them from its disk, or give up those writes with accept_data_loss (--accept-data-loss)", losses[0].Keyspace)
}

// planned names what is planned.
func planned(r client.ChangeRequest) string {
	switch {
	case r.Kind != client.KindJoin || len(r.Remove) == 0:
		return r.Kind
	case len(r.Add) == 0:
		return client.KindDecommission
	}
	return client.KindJoin + ", " + client.KindDecommission
}

// fill writes an outline into a plan, with the bytes that it is about.
func (t *Manager) fill(ctx context.Context, plan *client.LayoutPlan, o rebalance.Outline) error {
	each, err := t.replicaBytes(ctx)
	if err != nil {
		return err
	}
	plan.Ranges = o.Ranges
	for _, m := range o.Members {
		bytes := uint64(float64(m.Gains) * each)
		plan.BytesEstimate += bytes
		plan.Nodes = append(plan.Nodes, client.NodePlan{
			ID: m.ID.String(), Zone: m.Zone, New: m.Joins, Leaves: m.Leaves, Gains: m.Gains, Loses: m.Loses,
			BytesIn: bytes, ReplicasBefore: m.Before, ReplicasAfter: m.After,
		})
	}
	return nil
}

// replicaBytes is about how much one replica of a range takes, as far as members answer.
func (t *Manager) replicaBytes(ctx context.Context) (float64, error) {
	v := t.env.Catalog.View()
	if v == nil || t.env.Driver == nil {
		return 0, nil
	}
	members, err := t.env.Driver.Members(ctx, v)
	return meanReplica(v, members), err
}

// meanReplica is about how much one replica of a range takes, by what members hold that
// had replicas before the change on its way; 0: none of them did.
func meanReplica(v *schema.View, members []rebalance.MemberState) float64 {
	held, stored, replicas := make([]int, v.Ring.Members()), uint64(0), 0
	for p := range v.Ring.Placements() {
		_, each := Shares(v.Ring, p)
		for i := range each {
			held[i] += each[i]
		}
	}
	for i := range members {
		m := &members[i]
		if at, ok := v.Ring.Index(m.ID); ok && m.Err == nil && held[at] > 0 {
			stored += m.Stored - min(m.Stored, m.Bytes) // what it has pulled for the change counts elsewhere
			replicas += held[at]
		}
	}
	return float64(stored) / float64(max(replicas, 1))
}

// Change begins a change of the layout, or finds that it was begun or is done already.
func (t *Manager) Change(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	plan, err := t.Plan(ctx, r)
	if err != nil || plan.Done || plan.Started {
		return plan, err
	}
	if t.env.Driver == nil {
		return plan, ErrStill
	}
	if len(plan.QuorumLosses) > 0 && !r.AcceptDataLoss {
		return plan, errQuorumLoss(plan.QuorumLosses)
	}
	r.AcceptDataLoss = len(plan.Losses) > 0 // only then have the others confirmed that the nodes are dead
	if err := t.env.Catalog.Change(ctx, &r, t.env.Alive); err != nil {
		return plan, err
	}
	plan.Started = true
	plan.Change = changeFor(t.env.Catalog.Document(), &r)
	return plan, nil
}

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

// Abort drops the change on its way, what Replace prepared, or the queued changes of replication.
func (t *Manager) Abort(ctx context.Context) (client.Aborted, error) {
	return t.env.Catalog.AbortPending(ctx)
}
