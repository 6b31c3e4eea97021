package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/catalog"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/node/planning"
	"github.com/dunlindb/dunlin/rebalance"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
)

// Plan says what a change of the layout would move.
func (n *Node) Plan(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	plan, err := n.planMoves(ctx, r)
	if err == nil && !plan.Done {
		warnOfReduction(&plan, n.View(), &r)
	}
	return plan, err
}

func (n *Node) planMoves(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	doc := n.catalog.Document()
	if doc == nil {
		return client.LayoutPlan{}, catalog.ErrNoCatalog
	}
	plan := client.LayoutPlan{Kind: planned(r), Nodes: []client.NodePlan{}}
	doc, err := n.madeWay(doc, &r, &plan)
	if err != nil {
		return plan, err
	}
	with := planning.Plan{Document: *doc, Self: n.Self(), Alive: n.peers.AliveOrSelf}
	if r.Queue {
		err := n.planReplication(ctx, with, &r, &plan)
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
		return plan, n.fill(ctx, &plan, outline)
	case errors.Is(err, document.ErrUnchanged):
		plan.Done = true
		return plan, nil
	case err != nil:
		return plan, n.explainRefusal(doc, r.Kind, err)
	case c != nil:
		plan.GivesUp = true
		plan.Warnings = []string{fmt.Sprintf("topology change %d (%s) is in progress, and will no longer wait for node %s; repeat the command when it has finished", c.ID, c.Kind, r.Node)}
	}
	if r.AcceptDataLoss && !plan.GivesUp {
		if plan.Losses, err = n.losses(ctx, doc, &next); err != nil {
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
	return plan, n.fill(ctx, &plan, outline)
}

// madeWay is the document without a step of replication that a request would return to the queue.
func (n *Node) madeWay(doc *document.Document, r *client.ChangeRequest, plan *client.LayoutPlan) (*document.Document, error) {
	next, err := doc.MakeWay(r, n.peers.AliveOrSelf)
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
func (n *Node) planReplication(ctx context.Context, with planning.Plan, r *client.ChangeRequest, plan *client.LayoutPlan) error {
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
	return n.fill(ctx, plan, forecast.Outline)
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
func (n *Node) losses(ctx context.Context, doc, next *document.Document) ([]client.Loss, error) {
	dead := deadMembers(next)
	losses, err := doc.Losses(dead...)
	if err != nil || len(losses) == 0 {
		return nil, err
	}
	return losses, n.catalog.ConfirmDead(ctx, dead)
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
func (n *Node) fill(ctx context.Context, plan *client.LayoutPlan, o rebalance.Outline) error {
	each, err := n.replicaBytes(ctx)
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
func (n *Node) replicaBytes(ctx context.Context) (float64, error) {
	v := n.View()
	if v == nil || n.rebalance == nil {
		return 0, nil
	}
	members, err := n.rebalance.Members(ctx, v)
	return meanReplica(v, members), err
}

// meanReplica is about how much one replica of a range takes, by what members hold that
// had replicas before the change on its way; 0: none of them did.
func meanReplica(v *schema.View, members []rebalance.MemberState) float64 {
	held, stored, replicas := make([]int, v.Ring.Members()), uint64(0), 0
	for p := range v.Ring.Placements() {
		_, each := shares(v.Ring, p)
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
func (n *Node) Change(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error) {
	plan, err := n.Plan(ctx, r)
	if err != nil || plan.Done || plan.Started {
		return plan, err
	}
	if n.rebalance == nil {
		return plan, errStill
	}
	r.AcceptDataLoss = len(plan.Losses) > 0 // only then have the others confirmed that the nodes are dead
	if err := n.catalog.Change(ctx, &r, n.peers.AliveOrSelf); err != nil {
		return plan, err
	}
	plan.Started = true
	plan.Change = changeFor(n.catalog.Document(), &r)
	return plan, nil
}

// Abort drops the change on its way, what Replace prepared, or the queued changes of replication.
func (n *Node) Abort(ctx context.Context) (client.Aborted, error) {
	return n.catalog.AbortPending(ctx)
}

// Progress is what the change on its way has done, on all nodes; nil if there is none.
func (n *Node) Progress(ctx context.Context) (*client.ChangeProgress, error) {
	if n.rebalance == nil {
		return nil, nil
	}
	r, err := n.rebalance.Report(ctx)
	if err != nil || r.Change == nil {
		return nil, err
	}
	p := &client.ChangeProgress{
		ID: r.Change.ID, Kind: r.Change.Kind, Phase: string(r.Change.Phase), Since: r.Since, Waiting: r.Waiting,
	}
	if r.Driver != uuid.Nil {
		p.Driver = r.Driver.String()
	}
	gains := map[ring.NodeID]int{}
	for _, move := range n.View().Ring.Moves() {
		for _, id := range move.Gained {
			gains[id]++
		}
	}
	for _, m := range r.Members {
		switch {
		case m.Err != nil: // what it has to do is known all the same
			m.Ranges = gains[m.ID]
		case r.Change.Phase == ring.Flipped: // all are complete, whatever was compared since
			m.Done = m.Ranges
		}
		p.Ranges, p.Done = p.Ranges+m.Ranges, p.Done+m.Done
		p.BytesDone, p.RowsDone = p.BytesDone+m.Bytes, p.RowsDone+m.Rows
		if state := string(m.Member.State); m.Ranges > 0 || m.Member.State != ring.Normal {
			p.Nodes = append(p.Nodes, client.NodeProgress{ID: m.ID.String(), State: state, Ranges: m.Ranges, Done: m.Done, BytesDone: m.Bytes})
		}
	}
	n.estimate(p, r.Members)
	return p, nil
}

// estimate adds how much there is to copy, about, and how long it takes.
func (n *Node) estimate(p *client.ChangeProgress, members []rebalance.MemberState) {
	if p.Phase == string(ring.Flipped) {
		p.BytesTotal = p.BytesDone
		return
	}
	v, gains := n.View(), 0
	for _, m := range v.Ring.Moves() {
		gains += len(m.Gained)
	}
	p.BytesTotal = max(uint64(float64(gains)*meanReplica(v, members)), p.BytesDone)
	elapsed := time.Since(p.Since).Seconds()
	if p.Phase != string(ring.Streaming) || elapsed <= 0 {
		return
	}
	p.BytesPerSecond = float64(p.BytesDone) / elapsed
	p.RemainingSeconds = remainingSeconds(p, elapsed)
}

// remainingSeconds estimates how long a change goes on streaming; 0 if that is unknown. The progress
// so far says nothing about a change that is held up, for example by a node that is down.
func remainingSeconds(p *client.ChangeProgress, elapsed float64) float64 {
	if len(p.Waiting) > 0 {
		return 0
	}
	// Ranges are pulled first and then compared, which takes about as long.
	share := 0.0
	if p.Ranges > 0 {
		share = float64(p.Done) / float64(p.Ranges)
	}
	if pulled := float64(p.BytesDone) / float64(max(p.BytesTotal, 1)); pulled < 0.9 {
		share = (share + pulled) / 2
	}
	if share <= 0.01 {
		return 0
	}
	return elapsed * (1 - share) / share
}
