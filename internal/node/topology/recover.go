package topology

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Recover makes survivors of a lost majority the only voters, or says what keeps it from that.
func (t *Manager) Recover(ctx context.Context, r client.RecoverRequest) error {
	survivors, err := t.survivorsOf(r)
	if err != nil {
		return err
	}
	do := t.env.Catalog.Recovery.Recover
	if r.DryRun {
		do = t.env.Catalog.Recovery.Check
	}
	return do(ctx, survivors, r.Reason, t.env.Now(), t.env.Alive)
}

// PlanRecovery says what Recover would lose and suspend, or what keeps it from its work.
func (t *Manager) PlanRecovery(ctx context.Context, r client.RecoverRequest) (client.RecoveryPlan, error) {
	survivors, err := t.survivorsOf(r)
	if err != nil {
		return client.RecoveryPlan{}, err
	}
	// The check also fetches the newest catalog of any survivor, from which the recovery would start.
	if err := t.env.Catalog.Recovery.Check(ctx, survivors, r.Reason, t.env.Now(), t.env.Alive); err != nil {
		return client.RecoveryPlan{}, err
	}
	doc := t.env.Catalog.Document()
	plan, err := doc.PlanRecovery(survivors)
	if err != nil {
		return plan, err
	}
	plan.RetentionCommands = doctor.RetentionCommands(new(doc.Schema.WithRetentionSuspended()))
	if moved := t.env.Catalog.Moved(); moved != nil {
		plan.Warnings = append(plan.Warnings, moved.Advice())
	}
	return plan, nil
}

func (t *Manager) survivorsOf(r client.RecoverRequest) (survivors []ring.NodeID, err error) {
	doc := t.env.Catalog.Document()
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

// CountRecoveryLoss adds the ranges that the catalog records as lost to a counter, until ctx ends.
// A counter cannot fall, so a record that is cleared stays counted until the node restarts.
func (t *Manager) CountRecoveryLoss(ctx context.Context, count func(ranges int)) error {
	var counted token.Set
	for {
		v := t.env.Catalog.View()
		var recorded token.Set
		if loss := t.env.Catalog.Document().RecoveryLoss; loss != nil {
			recorded = loss.Ranges
		}
		count(recorded.Without(counted).Len())
		counted = recorded
		if !t.env.Catalog.AwaitOther(ctx, v) {
			return nil
		}
	}
}

// ClearRecoveryLoss removes the catalog's record of the ranges that recoveries have lost.
func (t *Manager) ClearRecoveryLoss(ctx context.Context) (client.ClearedLoss, error) {
	ranges, err := t.env.Catalog.ClearRecoveryLoss(ctx)
	return client.ClearedLoss{Ranges: ranges}, err
}
