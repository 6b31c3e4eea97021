package node

import (
	"context"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// Layout sums up the owner table; nil before this node is a member.
func (n *Node) Layout() *admin.Layout { return n.topology.Layout() }

// Plan says what a change of the layout would move.
func (n *Node) Plan(ctx context.Context, r apitypes.ChangeRequest) (apitypes.LayoutPlan, error) {
	return n.topology.Plan(ctx, r)
}

// Change begins a change of the layout, or finds that it was begun or is done already.
func (n *Node) Change(ctx context.Context, r apitypes.ChangeRequest) (apitypes.LayoutPlan, error) {
	return n.topology.Change(ctx, r)
}

// Progress is what the change on its way has done, on all nodes; nil if there is none.
func (n *Node) Progress(ctx context.Context) (*apitypes.ChangeProgress, error) {
	return n.topology.Progress(ctx)
}

// Recover makes survivors of a lost majority the only voters, or says what keeps it from that.
func (n *Node) Recover(ctx context.Context, r apitypes.RecoverRequest) error {
	return n.topology.Recover(ctx, r)
}

// PlanRecovery says what Recover would lose and suspend, or what keeps it from its work.
func (n *Node) PlanRecovery(ctx context.Context, r apitypes.RecoverRequest) (apitypes.RecoveryPlan, error) {
	return n.topology.PlanRecovery(ctx, r)
}

// Abort drops the change on its way, what Replace prepared, or the queued changes of replication.
func (n *Node) Abort(ctx context.Context) (apitypes.Aborted, error) {
	return n.catalog.AbortPending(ctx)
}

// ClearRecoveryLoss removes the catalog's record of the ranges that recoveries have lost.
func (n *Node) ClearRecoveryLoss(ctx context.Context) (apitypes.ClearedLoss, error) {
	ranges, err := n.catalog.ClearRecoveryLoss(ctx)
	return apitypes.ClearedLoss{Ranges: ranges}, err
}
