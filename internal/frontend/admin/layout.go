package admin

import (
	"context"

	"github.com/dunlindb/dunlin/client"
)

// Topology shows and changes who holds what: *topology.Manager. An error with a method
// Conflict() bool that reports true is a refusal by the state of the cluster; the
// others, no majority apart, blame the request.
type Topology interface {
	// Layout is nil before the node is a member.
	Layout() *Layout
	// Plan says what a change would move; nothing happens.
	Plan(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error)
	// Change begins a change, or finds that it has begun or is done already.
	Change(ctx context.Context, r client.ChangeRequest) (client.LayoutPlan, error)
	// Abort drops the change on its way, or what a replace prepared; refused once reads
	// ask the new replicas.
	Abort(ctx context.Context) (client.Aborted, error)
	// Progress is what the change on its way has done; nil if there is none.
	Progress(ctx context.Context) (*client.ChangeProgress, error)
	// Recover raises the generation and makes the survivors the only members; a dry run
	// only returns what would keep it from that.
	Recover(ctx context.Context, r client.RecoverRequest) error
	// PlanRecovery counts what a recovery would lose.
	PlanRecovery(ctx context.Context, r client.RecoverRequest) (client.RecoveryPlan, error)
	// ClearRecoveryLoss removes the record of what a recovery has lost.
	ClearRecoveryLoss(ctx context.Context) (client.ClearedLoss, error)
}
