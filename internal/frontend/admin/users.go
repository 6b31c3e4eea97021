package admin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Protecting is the part of a node that says who may do what, and what clients trust.
type Protecting interface {
	Users() []client.User
	ChangeUser(ctx context.Context, c client.UserChange) (client.AccessChanged, error)
	// Protect has clients of an open cluster log in from now on.
	Protect(ctx context.Context) (client.AccessChanged, error)
	Authority() (client.Authority, error)
	// RotateAuthority makes a new one, which takes over after a while.
	RotateAuthority(ctx context.Context, after time.Duration) (client.Authority, error)
}

func (s *Server) users(w http.ResponseWriter, _ *http.Request) { answer(w, s.env.Access.Users()) }

func (s *Server) changeUser(w http.ResponseWriter, r *http.Request) {
	var c client.UserChange
	if readBody(w, r, &c) {
		operate(w, r, "user "+string(c.Kind), auditedArguments(&c.Change), func(ctx context.Context) (client.AccessChanged, error) {
			return s.env.Access.ChangeUser(ctx, c)
		})
	}
}

// auditedArguments writes a change as the arguments of its command.
func auditedArguments(c *access.Change) string {
	switch {
	case c.Kind != access.SetLimit:
		return strings.TrimSpace(c.Name + " " + access.Flags(c.Grants))
	case c.WriteRate == 0:
		return c.Name + " --write-rate unlimited"
	}
	return c.Name + " --write-rate " + units.FormatSize(c.WriteRate)
}

func (s *Server) protect(w http.ResponseWriter, r *http.Request) {
	if readBody(w, r, &struct{}{}) {
		operate(w, r, "auth on", "", s.env.Access.Protect)
	}
}

func (s *Server) authority(w http.ResponseWriter, r *http.Request) {
	var a client.Authority
	isOpen := func(error) bool { return true } // its only refusal is that authentication is off
	err := s.confirmRefusal(r.Context(), isOpen, func() (err error) {
		a, err = s.env.Access.Authority()
		return err
	})
	if isUnconfirmed(err) {
		unavailable(w, err)
		return
	}
	respond(w, a, err, refuse)
}

func (s *Server) rotateAuthority(w http.ResponseWriter, r *http.Request) {
	request := client.RotateRequest{Seconds: client.RotateAfter.Seconds()}
	if readBody(w, r, &request) {
		operate(w, r, "ca rotate", asJSON(request), func(ctx context.Context) (client.Authority, error) {
			return s.env.Access.RotateAuthority(ctx, time.Duration(request.Seconds*float64(time.Second)))
		})
	}
}
