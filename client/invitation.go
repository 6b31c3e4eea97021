package client

import (
	"context"
	"net/http"
	"time"
)

// Invite makes a join token that is good for a while.
func (a *Admin) Invite(ctx context.Context, ttl time.Duration) (Invitation, error) {
	return decoded[Invitation](a.send(ctx, "/v1/invitations", InviteRequest{Seconds: ttl.Seconds()}))
}

// Init makes a node found a cluster that has been waiting to join one.
func (a *Admin) Init(ctx context.Context) (Invitation, error) {
	return decoded[Invitation](a.send(ctx, "/v1/init", struct{}{}))
}

// RevokeInvitations ends all tokens that are not from a file.
func (a *Admin) RevokeInvitations(ctx context.Context) error {
	_, err := a.call(ctx, http.MethodDelete, "/v1/invitations", nil)
	return err
}
