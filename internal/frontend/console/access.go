package console

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

var (
	errRemote = errors.New(`authentication is off, so the admin port serves data only to the node's own machine: ` +
		`connect through an SSH tunnel, run "dunlin auth on", or set console.remote_data`)
	errNoData   = errors.New("console.data is off on this node, so its admin port serves no data and no CQL: use the HTTP or CQL port")
	errEmbedded = errors.New("stored data cannot be loaded as part of a page on the admin port")
)

// checkReach keeps an open cluster's data from those who can reach only the admin port, such as a
// monitoring network. Without logins, the firewall is all that protects the data ports.
func (c *Console) checkReach(r *http.Request) error {
	if c.env.NoData {
		return errNoData
	}
	if c.env.Logins.Protected() || c.env.RemoteData || isLocal(r) {
		return nil
	}
	return errRemote
}

// ServesData reports whether a request may get at data, apart from its login.
func (c *Console) ServesData(r *http.Request) bool { return c.checkReach(r) == nil }

// isLocal reports whether a request comes from this machine, and not through a proxy on it.
func isLocal(r *http.Request) bool {
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Proto", "X-Real-Ip", "Via"} {
		if r.Header.Get(name) != "" {
			return false
		}
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	// A TCP forwarder on this machine passes too, as it adds no header: Env.NoData is for that case.
	source := from.Addr().Unmap()
	return source.IsLoopback() || source == calledAddress(r)
}

// calledAddress is the zero value if it is unknown.
func calledAddress(r *http.Request) netip.Addr {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if !ok {
		return netip.Addr{}
	}
	called, _ := netip.ParseAddrPort(local.String())
	return called.Addr().Unmap()
}

// checkDestination keeps stored values from becoming scripts or styles. They share the page's origin
// here, so its content security policy would allow them.
func checkDestination(r *http.Request) error {
	if slices.Contains([]string{"", "empty", "document"}, r.Header.Get("Sec-Fetch-Dest")) {
		return nil
	}
	return errEmbedded
}

// withData wraps a handler that reads or writes data.
func (c *Console) withData(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := errors.Join(c.checkReach(r), checkDestination(r)); err != nil {
			c.refuse(w, r, http.StatusForbidden, err)
			return
		}
		ctx, leave, ok := c.gate.enter(r.Context())
		if !ok {
			w.Header().Set("Retry-After", "1")
			fail(w, http.StatusServiceUnavailable, "this node is starting or stopping: try again, or use another node")
			return
		}
		defer leave()
		next(w, r.WithContext(ctx))
	}
}

// refuse audits a refusal that precedes the login, and responds with it.
func (c *Console) refuse(w http.ResponseWriter, r *http.Request, status int, why error) {
	caller := c.env.Logins.Anonymous(r.RemoteAddr)
	fail(w, status, caller.Refuse("console", "", why).Error())
}

// guard responds, and returns false, if a page of another site may have made the request.
func (c *Console) guard(w http.ResponseWriter, r *http.Request) bool {
	if err := c.env.Guard.Page(r); err != nil {
		c.refuse(w, r, http.StatusForbidden, err)
		return false
	}
	if err := c.env.Guard.Host(r); err != nil {
		c.refuse(w, r, http.StatusServiceUnavailable, err)
		return false
	}
	return true
}

// session is the response to GET /v1/session. The page uses it only to decide what to offer:
// every request is checked by itself.
type session struct {
	Protected     bool           `json:"protected"`
	Cluster       string         `json:"cluster,omitempty"`
	User          string         `json:"user,omitempty"`
	Administrator bool           `json:"administrator,omitempty"`
	Grants        []access.Grant `json:"grants,omitempty"` // with those of the user's roles
	DataRefused   string         `json:"data_refused,omitempty"`

	ticket string // sent in ticketHeader
}

// ticketHeader has the credentials that the page keeps for a reload.
const ticketHeader = "Dunlin-Ticket"

func (c *Console) serveSession(w http.ResponseWriter, r *http.Request) {
	if !c.guard(w, r) {
		return
	}
	s, err := c.sessionOf(r)
	if err != nil {
		failLogin(w, r, err)
		return
	}
	if err := c.checkReach(r); err != nil {
		s.DataRefused = err.Error()
	}
	if s.ticket != "" {
		w.Header().Set(ticketHeader, s.ticket)
	}
	respond(w, http.StatusOK, "application/json", s)
}

func (c *Console) sessionOf(r *http.Request) (session, error) {
	cluster, users := c.env.Cluster()
	if !c.env.Logins.Protected() {
		return session{Cluster: cluster}, nil
	}
	caller := c.env.Logins.Anonymous(r.RemoteAddr)
	if r.Header.Get("Authorization") == "" {
		// The page asks before it shows the login form, so that no password is sent without TLS.
		return session{Protected: true}, caller.CheckChannel(certs.Encrypted(r))
	}
	if err := caller.Basic(r); err != nil {
		return session{}, err
	}
	role := caller.Role()
	if role == nil { // dropped since the login
		return session{}, login.ErrWrong
	}
	s := session{Protected: true, Cluster: cluster, User: caller.Name, Administrator: role.May(new(access.Administer()))}
	s.ticket = caller.Ticket()
	for _, u := range users {
		if role.Is(u.Name) {
			s.Grants = append(s.Grants, u.Grants...)
		}
	}
	return s, nil
}

// serveLogout ends the tickets of the caller's user.
func (c *Console) serveLogout(w http.ResponseWriter, r *http.Request) {
	if !c.guard(w, r) {
		return
	}
	if c.env.Logins.Protected() {
		caller := c.env.Logins.Anonymous(r.RemoteAddr)
		if err := caller.Basic(r); err != nil {
			failLogin(w, r, err)
			return
		}
		caller.LogOut()
	}
	w.WriteHeader(http.StatusNoContent)
}
