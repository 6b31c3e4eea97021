package httpapi

import (
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/describe"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// route is one method of one path. Its handler returns an error instead of
// writing one.
type route struct {
	pattern string // "METHOD /path", as http.ServeMux has it
	need    need
	handle  func(w *answer, r *http.Request) error
}

// routes lists the whole API. Paths that hold names have a sibling that takes them from
// the query: many proxies decode %2F and resolve dots, and a name could lead elsewhere.
func (a *API) routes() []route {
	routes := []route{
		{"GET /{$}", anybody, a.getRoot},
		{"POST /v1/events", need{access.Append, eachLine}, a.postEvents},
		{"OPTIONS /v1/events", need{access.Append, eachLine}, allowWebhook},
		{"HEAD /v1/events", anybody, takesEvents},
		{"GET /v1/events", need{access.Read, followed}, a.followEvents},
		{"POST /v1/ingest", need{access.Append, eachLine}, a.postIngest},
		{"HEAD /v1/ingest", anybody, takesEvents},
		{"POST /v1/logs", need{access.Append, eachLine}, a.postLogs},
		{"POST " + lokiLogsPath, need{access.Append, eachLine}, a.postLogs},
		{"POST " + pushPath, need{access.Append, eachLine}, a.postPush},
		{scrapeRoute, need{access.Read, selected}, a.queries.scrape},
		{"GET " + lokiPath + "tail", need{access.Read, selected}, a.lokiTail},
		{"GET /v1/streams", need{access.Read, prefix}, a.getStreams},
		{"GET /v1/prefix/streams", need{access.Write, prefix}, a.erasures.listStreams},
		{"GET /v1/prefix/erased", need{access.Write, prefix}, a.erasures.checkPrefix},
		{"POST /v1/erasure/begin", need{access.Write, selected}, a.erasures.begin},
		{"POST /v1/erasure/search", need{access.Read, selected}, a.erasures.search},
		{"POST /v1/erasure/delete", need{access.Write, selected}, a.erasures.deleteMatches},
		{"POST /v1/erasure/finish", need{access.Write, selected}, a.erasures.finish},
		{"GET /v1/erasures", need{access.Write, selected}, a.erasures.list},
		{"POST /v1/erasure/check", need{access.Read, selected}, a.erasures.checkQuery},
		{readManyRoute, need{access.Read, eachItem}, a.readMany},
		{writeManyRoute, need{access.Write, eachItem}, a.values.writeMany},
		{"GET /v1/keys", need{access.Read, values}, a.values.listKeys},
		{"GET /v1/openapi.yaml", anybody, getOpenAPI},
	}
	routes = append(routes, a.groups.routes()...)
	for _, at := range []string{"/v1/kv/{bucket}/{key}", "/v1/kv"} {
		routes = append(routes, []route{
			{"PUT " + at, need{access.Write, values}, a.values.put},
			{"GET " + at, need{access.Read, values}, a.values.get},
			{"DELETE " + at, need{access.Write, values}, a.values.delete},
		}...)
	}
	for _, at := range []string{"/v1/streams/{stream}", "/v1/stream"} {
		routes = append(routes, []route{
			{"POST " + at + "/events", need{access.Append, oneStream}, a.postStreamEvents},
			{"OPTIONS " + at + "/events", need{access.Append, oneStream}, allowWebhook},
			{"GET " + at + "/events", need{access.Read, oneStream}, a.getEvents},
			{"GET " + at + "/events/{id}", need{access.Read, oneStream}, a.getEvent},
			{"DELETE " + at + "/events/{id}", need{access.Write, oneStream}, a.deleteEvent},
			{"DELETE " + at, need{access.Write, oneStream}, a.deleteStream},
			{"GET " + at + "/erased", need{access.Write, oneStream}, a.erasures.checkStream},
			{"GET " + at + "/tail", need{access.Read, oneStream}, a.followStream},
		}...)
	}
	return append(routes, a.lokiRoutes()...)
}

// getRoot is for whoever tries the port, and for health checks of balancers and shippers. It names the
// cluster for the preview of a deletion, and tells a benchmark whether a size limit could delete rows for its
// load. A protected cluster tells only its users.
func (a *API) getRoot(w *answer, r *http.Request) error {
	root := struct {
		Service   string         `json:"service"`
		Version   string         `json:"version"`
		API       string         `json:"api"`
		Cluster   client.Cluster `json:"cluster,omitzero"`
		SizeLimit *bool          `json:"size_limit,omitempty"`
	}{Service: "dunlin", Version: a.cfg.Version, API: "/v1/openapi.yaml"}
	if a.env.Cluster != nil && a.isUser(w, r) {
		root.Cluster = a.env.Cluster()
		if v := a.env.View(); v != nil {
			root.SizeLimit = new(hasSizeLimit(v))
		}
	}
	return w.json(http.StatusOK, root)
}

func hasSizeLimit(v *schema.View) bool {
	return slices.ContainsFunc(v.OnlineTables(), func(t *schema.TableView) bool { return t.SizeLimit.InForce() })
}

// isUser logs in on a route that needs no login. A request without credentials is no failed login there.
func (a *API) isUser(w *answer, r *http.Request) bool {
	if !a.env.Logins.Protected() {
		return true
	}
	return r.Header.Get("Authorization") != "" && w.caller.Basic(r) == nil
}

// takesEvents answers programs that try whether they can send events here.
func takesEvents(w *answer, _ *http.Request) error {
	w.WriteHeader(http.StatusOK)
	return nil
}

// register adds the routes to the mux, and what answers all other requests.
func (a *API) register(routes []route) {
	allowed := map[string][]string{} // methods by path
	for _, rt := range routes {
		method, path, _ := strings.Cut(rt.pattern, " ")
		allowed[path] = append(allowed[path], method)
		a.mux.Handle(rt.pattern, a.serve(rt))
	}
	for path, methods := range allowed {
		slices.Sort(methods)
		a.mux.Handle(path, a.serve(route{need: anybody, handle: a.wrongMethod(strings.Join(methods, ", "))}))
	}
	a.mux.Handle("/", a.serve(route{need: anybody, handle: a.noSuchPath}))
}

// serve makes a route's handler: it admits the request, and turns errors to problems.
func (a *API) serve(rt route) http.Handler {
	hasBody, isLong := readsBody(rt.pattern), rt.isLong()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := w.(*answer) // of ServeHTTP
		out.pattern, out.hasItems = rt.pattern, rt.need.on == eachItem
		if isLong {
			out.trace.Long()
		}
		err := a.admit(out, r, rt.need)
		if err == nil && rt.pattern != "" { // a wrong path or method is the error to report
			err = out.checkWhole(r, hasBody)
		}
		if err == nil {
			out.warnOfUnusedKey(r)
			err = rt.handle(out, r)
		}
		if err != nil {
			a.fail(out, r, err)
		}
	})
}

func (a *API) wrongMethod(allowed string) func(*answer, *http.Request) error {
	return func(w *answer, r *http.Request) error {
		w.Header().Set("Allow", allowed)
		p := problem.New("method-not-allowed", http.StatusMethodNotAllowed, problem.Quoted(r.Method)+" is not allowed here: use "+allowed)
		w.problem(r, forSender(r, p, nil))
		return nil
	}
}

func (a *API) noSuchPath(_ *answer, r *http.Request) error {
	if isLoki(r) || describe.Instead(r.URL.Path) != "" {
		return noSuchLokiPath(r.URL.Path)
	}
	advice := "Status, metrics and operations are on the admin port"
	if strings.HasPrefix(r.URL.Path, "/v1/streams/") || strings.HasPrefix(r.URL.Path, "/v1/kv/") {
		advice = "Write a slash in a name as %2F"
	}
	return &problem.NotFoundError{Detail: "no such path: " + problem.Quoted(r.URL.Path) + "; /v1/openapi.yaml lists the routes of this port. " + advice}
}

// canonical reports whether a path is what the mux would leave it. Others would
// be redirected, to another stream than was meant if its name is "" or "..".
func canonical(p string) bool {
	clean := path.Clean(p)
	return p == clean || p == clean+"/"
}
