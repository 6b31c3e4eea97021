package client

import (
	"context"
	"net/http"
)

// RecoveryPlan is what a recovery would lose and suspend.
type RecoveryPlan struct {
	// LostRanges counts the token ranges, of 1024, that have no surviving replica in some keyspace.
	LostRanges int    `json:"lost_ranges"`
	Losses     []Loss `json:"losses,omitempty"`
	// QuorumLostRanges counts the token ranges that keep a replica, but of which the lost nodes hold a quorum.
	QuorumLostRanges int          `json:"quorum_lost_ranges"`
	QuorumLosses     []QuorumLoss `json:"quorum_losses,omitempty"`
	// RetentionCommands set the suspended retention periods and rules again, one each.
	RetentionCommands []string `json:"retention_commands,omitempty"`
	// Warnings are reasons to doubt that a recovery is needed.
	Warnings []string `json:"warnings,omitempty"`
}

// ClearedLoss is the record of a recovery's loss that was cleared.
type ClearedLoss struct {
	Ranges int `json:"ranges"` // 0: there was no record
}

// PlanRecovery says what Recover would lose and suspend, or why it would be refused. It changes
// nothing, whatever r.DryRun is. A node of release 0.5 responds with 404.
func (a *Admin) PlanRecovery(ctx context.Context, r RecoverRequest) (RecoveryPlan, error) {
	return decoded[RecoveryPlan](a.send(ctx, "/v1/recover/plan", r))
}

// ClearRecoveryLoss removes the record of the token ranges that recoveries have lost, and so ends
// that finding of the doctor. No rows change.
func (a *Admin) ClearRecoveryLoss(ctx context.Context) (ClearedLoss, error) {
	return decoded[ClearedLoss](a.call(ctx, http.MethodDelete, "/v1/recover/loss", nil))
}
