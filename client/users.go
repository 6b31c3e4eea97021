package client

import (
	"context"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/access"
)

// User is what administrators see of one.
type User struct {
	Name    string         `json:"name"`
	Secrets []string       `json:"secrets"` // "generated" or "chosen"; the newest last
	Grants  []access.Grant `json:"grants"`
	Roles   []string       `json:"roles,omitempty"` // whose rights it has too
	NoLogin bool           `json:"no_login,omitempty"`
	// WriteRate limits the bytes per second that the user writes through each node; 0 is no limit.
	WriteRate int64 `json:"write_rate,omitempty"`
}

// UserChange asks for a change of a user.
type UserChange struct {
	access.Change
	Password string `json:"password,omitempty"` // the new secret; empty: one is generated
}

// AccessChanged is what has come of a change of who may do what.
type AccessChanged struct {
	User      *User  `json:"user,omitempty"`   // as it is now
	Secret    string `json:"secret,omitempty"` // that was generated; it is shown once
	Protected bool   `json:"protected"`        // false: anybody may read and write all the same
	// Unreached are members that go on as before until they hear of it.
	Unreached []string `json:"unreached,omitempty"`
}

// Authority is what clients of a cluster trust.
type Authority struct {
	PEM       string    `json:"pem"`           // the current one, and the next
	Next      time.Time `json:"next,omitzero"` // when that takes over
	Unreached []string  `json:"unreached,omitempty"`
}

// RotateRequest asks for a new authority.
type RotateRequest struct {
	Seconds float64 `json:"seconds"` // until it takes over
}

// RotateAfter is how long clients have to trust a new authority, unless the request says otherwise.
const RotateAfter = 7 * 24 * time.Hour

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
