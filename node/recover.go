package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/catalog"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/token"
)

// Recover makes survivors of a lost majority the only voters, or says what keeps it from that.
func (n *Node) Recover(ctx context.Context, r client.RecoverRequest) error {
	survivors, err := n.survivorsOf(r)
	if err != nil {
		return err
	}
	do := n.catalog.Recover
	if r.DryRun {
		do = n.catalog.CheckRecovery
	}
	return do(ctx, survivors, r.Reason, n.wall.Now(), n.peers.AliveOrSelf)
}

// PlanRecovery says what Recover would lose and suspend, or what keeps it from its work.
func (n *Node) PlanRecovery(ctx context.Context, r client.RecoverRequest) (client.RecoveryPlan, error) {
	survivors, err := n.survivorsOf(r)
	if err != nil {
		return client.RecoveryPlan{}, err
	}
	// The check also fetches the newest catalog of any survivor, from which the recovery would start.
	if err := n.catalog.CheckRecovery(ctx, survivors, r.Reason, n.wall.Now(), n.peers.AliveOrSelf); err != nil {
		return client.RecoveryPlan{}, err
	}
	doc := n.catalog.Document()
	plan, err := doc.PlanRecovery(survivors)
	if err != nil {
		return plan, err
	}
	plan.RetentionCommands = doctor.RetentionCommands(new(doc.Schema.WithRetentionSuspended()))
	if moved := n.catalog.Moved(); moved != nil {
		plan.Warnings = append(plan.Warnings, moved.Advice())
	}
	return plan, nil
}

func (n *Node) survivorsOf(r client.RecoverRequest) (survivors []ring.NodeID, err error) {
	doc := n.catalog.Document()
	if doc == nil {
		return nil, catalog.ErrNoCatalog
	}
	if r.ClusterName != doc.Name {
		return nil, fmt.Errorf("node: this is cluster %q, not %q", doc.Name, r.ClusterName)
	}
	for _, s := range r.Survivors {
		id, err := uuid.Parse(s)
		if err != nil {
			return nil, fmt.Errorf("node: %q is not a node id: %w", s, err)
		}
		survivors = append(survivors, id)
	}
	return survivors, nil
}

// ClearRecoveryLoss removes the catalog's record of the ranges that recoveries have lost.
func (n *Node) ClearRecoveryLoss(ctx context.Context) (client.ClearedLoss, error) {
	ranges, err := n.catalog.ClearRecoveryLoss(ctx)
	return client.ClearedLoss{Ranges: ranges}, err
}

// countRecoveryLoss keeps the metric of lost ranges up with the catalog's record, until ctx ends.
// A counter cannot fall, so a record that is cleared stays counted until the node restarts.
func (n *Node) countRecoveryLoss(ctx context.Context) error {
	var counted token.Set
	for {
		v := n.catalog.View()
		var recorded token.Set
		if loss := n.catalog.Document().RecoveryLoss; loss != nil {
			recorded = loss.Ranges
		}
		n.antientropy.CountRecoveryLoss(recorded.Without(counted).Len())
		counted = recorded
		if !n.catalog.AwaitOther(ctx, v) {
			return nil
		}
	}
}

// explainRefusal replaces the refusal of a removal or replacement if no majority is alive. The
// refusal's own advice, such as a lower replication, would need a majority too.
func (n *Node) explainRefusal(doc *document.Document, kind string, refusal error) error {
	givesUp := kind == client.KindRemove || kind == client.KindReplace
	if !givesUp || !errors.As(refusal, new(*document.ConflictError)) {
		return refusal
	}
	voters, alive := doc.Layout.Voters(), 0
	for _, m := range voters {
		if n.peers.AliveOrSelf(m.ID) {
			alive++
		}
	}
	if 2*alive > len(voters) {
		return refusal
	}
	problem := fmt.Sprintf("this node reaches %d of %d voters, and no node can be removed or replaced without a majority", alive, len(voters))
	if moved := n.catalog.Moved(); moved != nil {
		problem += "; " + moved.Advice()
	}
	return document.Conflictf("%s. Start the other nodes; if a majority is permanently lost, see dunlin recover", problem)
}
