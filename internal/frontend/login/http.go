package login

import (
	"context"
	"crypto/subtle"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/cluster/certs"
)

// last is the last login on a connection. Most requests bring the same.
type last struct {
	header []byte
	caller Caller
}

type lastKey struct{}

// ConnContext gives a connection room for its last login.
func ConnContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastKey{}, new(atomic.Pointer[last]))
}

// Basic logs the caller in by a request's header, which has a password or a Ticket.
func (c *Caller) Basic(r *http.Request) error {
	conn, ok := r.Context().Value(lastKey{}).(*atomic.Pointer[last])
	header := r.Header["Authorization"]
	if !ok || len(header) == 0 {
		return c.basic(r)
	}
	// In constant time: a proxy's connection is used by many.
	if l := conn.Load(); l != nil && l.caller.policy == c.logins.env.Policy() && subtle.ConstantTimeCompare(l.header, []byte(header[0])) == 1 {
		*c = l.caller
		return nil
	}
	err := c.basic(r)
	if err == nil && !c.byTicket { // a remembered ticket would not expire
		conn.Store(&last{[]byte(header[0]), *c})
	}
	return err
}

func (c *Caller) basic(r *http.Request) error {
	if err := c.CheckChannel(certs.Encrypted(r)); err != nil {
		return err
	}
	if ticket, ok := strings.CutPrefix(r.Header.Get("Authorization"), ticketScheme); ok {
		return c.redeem(ticket)
	}
	name, secret, given := r.BasicAuth()
	if !given {
		return c.Refuse("login", "", ErrMissing)
	}
	return c.Login(r.Context(), name, secret)
}

// Challenge adds what goes with the status 401. Not for browsers: they would remember the
// secret, and send it along with whatever a page asks for.
func Challenge(answer http.Header, r *http.Request) {
	if r.Header.Get("Sec-Fetch-Mode") == "" && r.Header.Get("Sec-Fetch-Site") == "" {
		answer.Set("WWW-Authenticate", `Basic realm="dunlin", charset="UTF-8"`)
	}
}
