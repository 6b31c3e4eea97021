package console

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/httpbody"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
)

// Env is what the console uses of the node around it.
type Env struct {
	// Data is the data API. It checks origins, logins and permissions itself.
	Data http.Handler
	// Execute runs a CQL statement with the caller's permissions.
	Execute func(context.Context, login.Caller, *wire.Request, usage.Permits) (_ wire.Result, warnings []string, _ *wire.Error)
	Guard   Guard
	Logins  *login.Logins
	// Cluster returns zero values until the node is a member.
	Cluster func() (name string, users access.Users)
	// RemoteData lets other machines use Data and Execute while the cluster is open.
	RemoteData bool
	// NoData refuses Data and Execute to all callers, whatever RemoteData says.
	NoData bool
}

// Guard refuses requests that a page of another site may have made: *httpapi.Guard.
type Guard interface {
	Host(*http.Request) error
	Page(*http.Request) error
}

// Console implements admin.Console.
type Console struct {
	// Statements has a permit for each CQL statement that runs, or whose result is being sent.
	Statements *bounds.Bound

	env  Env
	gate gate
}

// New returns a Console that serves its page at once, and data after Open.
func New(env Env) *Console {
	return &Console{env: env, Statements: bounds.NewStrict("console statements", maxStatements)}
}

// dataResources are the data API's path segments after /v1/.
var dataResources = []string{"erasure", "erasures", "events", "groups", "ingest", "keys", "kv", "logs", "openapi.yaml", "prefix", "query", "read", "stream", "streams", "write"}

// route is one of the console's own routes.
type route struct {
	method, path string
	handle       http.HandlerFunc
	readsBody    bool
}

func (c *Console) routes() []route {
	return []route{
		{http.MethodGet, "/v1/session", c.serveSession, false},
		{http.MethodPost, "/v1/logout", c.serveLogout, false},
		{http.MethodPost, "/v1/cql", withoutTenant(c.withData(c.serveCQL)), true},
	}
}

// Handler returns nil for a request that belongs to the admin API.
func (c *Console) Handler(r *http.Request) http.Handler {
	path := r.URL.Path
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	rest, versioned := strings.CutPrefix(path, "/v1/")
	resource, _, _ := strings.Cut(rest, "/")
	switch {
	case reads && path == "/" && strings.Contains(r.Header.Get("Accept"), "text/html"):
		return whole(false, staticFile("index.html"))
	case reads && strings.HasPrefix(path, staticPrefix):
		return whole(false, staticFile(strings.TrimPrefix(path, staticPrefix)))
	case reads && path == "/v1/streams/top": // the data API has only DELETE for a stream named top
		return nil
	case versioned && slices.Contains(dataResources, resource), isQuery(path):
		return c.withData(c.env.Data.ServeHTTP)
	}
	for _, rt := range c.routes() {
		if rt.path == path {
			return only(rt.method, whole(rt.readsBody, rt.handle))
		}
	}
	return nil
}

// isQuery reports whether a path is under /loki/ or /r/LEVEL/loki/, the data API's routes for LogQL.
func isQuery(path string) bool {
	if leveled, ok := strings.CutPrefix(path, "/r/"); ok {
		_, rest, _ := strings.Cut(leveled, "/")
		return strings.HasPrefix(rest, "loki/")
	}
	return strings.HasPrefix(path, "/loki/")
}

func only(method string, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method != method {
			w.Header().Set("Allow", method)
			fail(w, http.StatusMethodNotAllowed, "use "+method+" here")
			return
		}
		next(w, r)
	}
}

// whole refuses a request of which its route would ignore a part.
func whole(readsBody bool, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		holder := bounds.NewHolder(r, nil)
		refusal := httpbody.Check(w, r, holder.Body(r.Body), readsBody)
		holder.Close()
		if refusal != nil {
			fail(w, http.StatusBadRequest, refusal.Error())
			return
		}
		next.ServeHTTP(w, r)
	}
}

// withoutTenant refuses the tenant header, because a CQL statement can read the events of all tenants.
func withoutTenant(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := tenancy.Refuse(r.Header); err != nil {
			fail(w, http.StatusForbidden, err.Error())
			return
		}
		next(w, r)
	}
}

// problem is an error as RFC 9457 has it.
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Code   string `json:"code,omitempty"` // of a CQL error
}

func (p problem) write(w http.ResponseWriter) {
	p.Type = "about:blank"
	p.Title = http.StatusText(p.Status)
	respond(w, p.Status, "application/problem+json", p)
}

func fail(w http.ResponseWriter, status int, detail string) {
	problem{Status: status, Detail: detail}.write(w)
}

// failLogin responds with why a login was refused.
func failLogin(w http.ResponseWriter, r *http.Request, err error) {
	fail(w, login.RefusalStatus(w.Header(), r, err), err.Error())
}

func respond(w http.ResponseWriter, status int, mediaType string, body any) {
	h := w.Header()
	h.Set("Content-Type", mediaType)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // fails only if the client is gone
}
