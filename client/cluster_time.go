package client

import (
	"context"
	"net/http"
)

// Clocks asks all members for their clocks.
func (a *Admin) Clocks(ctx context.Context) (Clocks, error) {
	return decoded[Clocks](a.call(ctx, http.MethodGet, "/v1/clock", nil))
}

// ConfirmClock makes the machines' time the one by which the cluster deletes, for good.
func (a *Admin) ConfirmClock(ctx context.Context, c ClockConfirmation) (ClockPlan, error) {
	return decoded[ClockPlan](a.send(ctx, "/v1/clock/confirm", c))
}
