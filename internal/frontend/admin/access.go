package admin

import (
	"bytes"
	"cmp"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
)

// audience is whom a route is for. Who has the node's key belongs to all.
type audience uint8

const (
	anybody   audience = iota + 1 // by whatever name they call this node
	monitors                      // by any name too: anybody in an open cluster or with Env.PublicMetrics, else who has access.Monitor
	onlookers                     // anybody in an open cluster, else administrators
	administrators
	keyHolders // who can read the data directory
)

const keyHelps = "run the command on the node's machine, with --data-dir and its data directory"

var (
	errNoKey    = errors.New("this request needs the node's " + client.KeyFile + ": " + keyHelps + `; or send the key as "Authorization: Bearer KEY"`)
	errWrongKey = errors.New("the key does not match this node's " + client.KeyFile + ", which changes at each start: " + keyHelps)

	errNoMonitor = fmt.Errorf(`%w. For /metrics, run "dunlin user add prometheus --monitor", and give the scrape job that login and "scheme: https"`, login.ErrMissing)
)

const noDryRunParameter = `nothing was changed: no route takes dry_run as a parameter. For a dry run, POST the same body to ` +
	`/v1/tables/{table}/plan or /v1/layout/plan, or add "dry_run": true to the body of a route that has that field`

// reachesStreams reports whether a route can show the names or the lines of any tenant's streams. Such
// a route refuses the tenant header. The others ignore it, since a gateway may add it to every request.
func reachesStreams(pattern string) bool {
	_, path, _ := strings.Cut(pattern, " ")
	starts := []string{"/v1/top", "/v1/streams/", "/v1/stream-retention", "/v1/queries", "/v1/backup/", "/v1/restore/"}
	return path == "/v1/doctor" || slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(path, start) })
}

// serve makes a route's handler, which lets in its audience, confirms the catalog, and audits what they change.
func (s *Server) serve(rt route) http.HandlerFunc {
	handle := s.unlessWaiting(rt, s.confirming(rt))
	return func(w http.ResponseWriter, r *http.Request) {
		if status, err := s.guard(r, rt.who); err != nil {
			stranger := s.env.Logins.Anonymous(r.RemoteAddr)
			fail(w, status, stranger.Refuse("admin", rt.pattern, err).Error(), "")
			return
		}
		if err := tenancy.Refuse(r.Header); err != nil && reachesStreams(rt.pattern) {
			fail(w, http.StatusForbidden, err.Error(), "")
			return
		}
		caller, err := s.admit(r, rt)
		if err != nil {
			deny(w, r, err)
			return
		}
		if !checkWhole(w, r, rt.pattern) {
			return
		}
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			handle(w, r)
			return
		}
		if r.URL.Query().Has("dry_run") { // a route that ignored the parameter would make the change
			fail(w, http.StatusBadRequest, noDryRunParameter, "dry_run")
			return
		}
		memory := bounds.NewHolder(r, nil)
		defer memory.Close()
		body, ok := s.receive(w, r, rt, memory)
		if !ok {
			return
		}
		if _, err := s.admit(r, rt); err != nil { // a body may come long after its header
			deny(w, r, err)
			return
		}
		r.Body = &receivedBody{ReadCloser: io.NopCloser(bytes.NewReader(body)), data: body}
		out := &audited{ResponseWriter: w, who: caller.Name, did: rt.pattern}
		// ServeHTTP would recover too, but the audit log would miss a change that may have been made.
		panicked := s.env.Panics.Run(panics.Admin, func() { handle(out, r) })
		if !out.repeated {
			caller.AuditDetail(out.did, out.on, out.detail, cmp.Or(panicked, out.err))
		}
		if panicked != nil {
			w.(*response).abort(panicked) // of ServeHTTP
		}
	}
}

// receive reads a request's body, or responds with why it cannot.
func (s *Server) receive(w http.ResponseWriter, r *http.Request, rt route, memory *bounds.Holder) (body []byte, ok bool) {
	limit, readsBody := bodyLimits[rt.pattern]
	switch {
	case !readsBody:
		return nil, true
	case limit.large:
		body, ok = s.receiveLarge(w, r, limit.bytes, memory)
	default:
		body, ok = receiveSmall(w, r, limit.bytes)
	}
	if !ok || limit.elements == 0 {
		return body, ok
	}
	err := loosejson.CheckCounts(body, limit.elements)
	if err != nil {
		fail(w, http.StatusBadRequest, "the body "+err.Error(), "")
	}
	return body, err == nil
}

func receiveSmall(w http.ResponseWriter, r *http.Request, limit int64) (body []byte, ok bool) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err != nil {
		fail(w, http.StatusBadRequest, "the body cannot be read: "+err.Error(), "")
	}
	return body, err == nil
}

// guard refuses what a web page may have asked for.
func (s *Server) guard(r *http.Request, who audience) (status int, err error) {
	if s.env.Guard == nil {
		return 0, nil
	}
	if err := s.env.Guard.Page(r); err != nil {
		return http.StatusForbidden, err
	}
	if err := s.env.Guard.Host(r); err != nil && who != anybody && who != monitors {
		return http.StatusServiceUnavailable, err
	}
	return 0, nil
}

// admit finds out who calls, and whether the route is for them.
func (s *Server) admit(r *http.Request, rt route) (login.Caller, error) {
	caller := s.env.Logins.Anonymous(r.RemoteAddr)
	key, hasKey := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch {
	case s.needsNoLogin(rt.who), rt.pattern == topRoute && s.showsKeysWithoutLogin(r):
		return caller, nil
	case rt.who == monitors && r.Header.Get("Authorization") == "":
		// Prometheus shows only the status. Without TLS that would be a 403, which does not suggest a login.
		return caller, caller.Refuse("admin", rt.pattern, errNoMonitor)
	case hasKey && !certs.Encrypted(r) && !fromThisMachine(r):
		return caller, caller.Refuse("admin", rt.pattern, login.ErrPlain)
	case hasKey && (key == "" || subtle.ConstantTimeCompare([]byte(key), []byte(s.env.Key)) != 1):
		return caller, caller.Refuse("admin", rt.pattern, errWrongKey)
	case hasKey:
		caller.Name = "(" + client.KeyFile + ")"
		return caller, nil
	case rt.who == keyHolders:
		return caller, caller.Refuse("admin", rt.pattern, errNoKey)
	}
	needed := access.Administer()
	if rt.who == monitors {
		needed = access.Monitoring()
	}
	err := caller.Basic(r)
	if err == nil {
		err = caller.Check(&needed)
	}
	if err != nil {
		return caller, fmt.Errorf("%w (or %s)", err, keyHelps)
	}
	return caller, nil
}

// needsNoLogin reports whether every caller belongs to an audience.
func (s *Server) needsNoLogin(who audience) bool {
	if who == anybody || (who == monitors && s.env.PublicMetrics) {
		return true
	}
	return (who == monitors || who == onlookers) && !s.env.Logins.Protected()
}

// fromThisMachine reports whether a request has crossed no network: only this machine calls
// from a loopback address, or from the one that it calls. That is more than logins are allowed:
// the key has to work whatever is wrong with certificates.
func fromThisMachine(r *http.Request) bool {
	caller, err := netip.ParseAddrPort(r.RemoteAddr)
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if err != nil || !ok {
		return false
	}
	called, _ := netip.ParseAddrPort(local.String()) // what is no address equals none
	from := caller.Addr().Unmap()
	return from.IsLoopback() || from == called.Addr().Unmap()
}

// deny answers with why a caller is not let in.
func deny(w http.ResponseWriter, r *http.Request, err error) {
	fail(w, login.RefusalStatus(w.Header(), r, err), err.Error(), "")
}

// audited is the answer to a request that may change something.
type audited struct {
	http.ResponseWriter
	who, did, on string
	detail       string // old and new values
	err          error
	repeated     bool // the log has just had the same line
}

// Unwrap is for http.ResponseController.
func (a *audited) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// WriteHeader notes a failure of which audit has not told.
func (a *audited) WriteHeader(status int) {
	if status >= http.StatusBadRequest && a.err == nil {
		a.err = errors.New(http.StatusText(status))
	}
	a.ResponseWriter.WriteHeader(status)
}

// audit says more exactly than its route what a request has changed, or has failed to, and returns err.
func audit(w http.ResponseWriter, did, on string, err error) error {
	a := w.(*audited) // of serve
	a.did, a.on, a.err = did, on, err
	return err
}

// asJSON is a request that holds no secret, for the audit log.
func asJSON(request any) string {
	text, _ := json.Marshal(request) // it was JSON before
	return string(text)
}
