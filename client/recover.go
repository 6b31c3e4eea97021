package client

import (
	"context"
	"net/http"
)

// PlanRecovery says what Recover would lose and suspend, or why it would be refused. It changes
// nothing, whatever r.DryRun is.
func (a *Admin) PlanRecovery(ctx context.Context, r RecoverRequest) (RecoveryPlan, error) {
	return decoded[RecoveryPlan](a.send(ctx, "/v1/recover/plan", r))
}

// ClearRecoveryLoss removes the record of the token ranges that recoveries have lost, and so ends
// that finding of the doctor. No rows change.
func (a *Admin) ClearRecoveryLoss(ctx context.Context) (ClearedLoss, error) {
	return decoded[ClearedLoss](a.call(ctx, http.MethodDelete, "/v1/recover/loss", nil))
}
