package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// Joining is how nodes come in: *credentials.Issuer.
type Joining interface {
	// Init founds a cluster, unless the node is a member of one.
	Init(ctx context.Context) (client.Invitation, error)
	// Invite makes a token that is good for a while.
	Invite(ctx context.Context, ttl time.Duration) (client.Invitation, error)
	RevokeInvitations(ctx context.Context) error
}

func (s *Server) init(w http.ResponseWriter, r *http.Request) {
	var request struct{}
	if !readBody(w, r, &request) {
		return
	}
	operate(w, r, "init", "", s.env.Joining.Init)
}

func (s *Server) invite(w http.ResponseWriter, r *http.Request) {
	var request client.InviteRequest
	if !readBody(w, r, &request) {
		return
	}
	operate(w, r, "node invite", asJSON(request), func(ctx context.Context) (client.Invitation, error) {
		return s.env.Joining.Invite(ctx, time.Duration(request.Seconds*float64(time.Second)))
	})
}

func (s *Server) revokeInvitations(w http.ResponseWriter, r *http.Request) {
	operate(w, r, "node invite --revoke", "", func(ctx context.Context) (struct{}, error) { return struct{}{}, s.env.Joining.RevokeInvitations(ctx) })
}
