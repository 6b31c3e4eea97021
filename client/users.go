package client

import (
	"context"
	"net/http"
	"time"
)

// Users lists all users.
func (a *Admin) Users(ctx context.Context) ([]User, error) {
	return decoded[[]User](a.call(ctx, http.MethodGet, "/v1/users", nil))
}

// ChangeUser adds, changes or drops a user.
func (a *Admin) ChangeUser(ctx context.Context, c UserChange) (AccessChanged, error) {
	return decoded[AccessChanged](a.send(ctx, "/v1/users", c))
}

// Protect has clients of an open cluster log in from now on.
func (a *Admin) Protect(ctx context.Context) (AccessChanged, error) {
	return decoded[AccessChanged](a.send(ctx, "/v1/auth", struct{}{}))
}

// Authority returns what clients trust.
func (a *Admin) Authority(ctx context.Context) (Authority, error) {
	return decoded[Authority](a.call(ctx, http.MethodGet, "/v1/ca", nil))
}

// RotateAuthority makes a new authority, which takes over after a while.
func (a *Admin) RotateAuthority(ctx context.Context, after time.Duration) (Authority, error) {
	return decoded[Authority](a.send(ctx, "/v1/ca", RotateRequest{Seconds: after.Seconds()}))
}
