package httpapi

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/workers"
	"github.com/dunlindb/dunlin/internal/query/running"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/ring"
)

// Env is what the frontend uses of the node around it. Every field but Prefixes, Matches, Finisher, Queries, Running, Groups, Rejects,
// Rejections, SortSpace, Unready, RequestLog and Panics is needed.
type Env struct {
	Coordinator rows.Coordinator
	Changes     tail.Source
	Self        ring.NodeID // for what watermarks say of local levels
	Erasure     Erasure
	Logins      *login.Logins
	// SortSpace has the temporary files of tails and of shippers' requests. Nil: the system's directory has them.
	SortSpace *extsort.Space
	// Prefixes serves /v1/prefix.
	Prefixes PrefixErasure
	// Matches serves /v1/erasure.
	Matches QueryErasure
	// Finisher finishes erasures.
	Finisher ErasureFinisher
	// Queries serves /loki.
	Queries queryEngine
	// Running lists the queries in progress for administrators. Nil: nobody sees them.
	Running *running.Registry
	// Groups serves /v1/groups. Nil: those routes respond with 501.
	Groups *groupstore.Store
	// Rejects records what shippers will not send again. Nil: only their responses tell.
	Rejects *rejects.Recorder
	// Rejections has those records of all members. Nil: empty results do not mention them.
	Rejections rejectionSource
	// Unready lists why the node should not be sent requests, for /ready. Nil: there is no reason.
	Unready func() []string
	// View is the catalog's present view; nil before this node joined a cluster.
	View func() *schema.View
	// Cluster identifies the cluster; zero before this node has joined one. Nil: GET / does not name it.
	Cluster func() client.Cluster
	// Physical reads the wall clock, for events that name no time.
	Physical func() time.Time
	// IDs makes the ids of events that bring none; its incarnation is drawn at
	// random for each start.
	IDs        *event.IDs
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// RequestLog has the requests that are slow, or fail for lack of replicas. Nil: they are not logged.
	RequestLog *requestlog.Log
	// Panics recovers the panics of requests. Nil: they are not recovered.
	Panics *panics.Guard
}

// Erasure gives an erasure its timestamp, and tells who may still have on disk what was deleted: *survey.Surveyor.
type Erasure interface {
	Begin(ctx context.Context, s survey.Scope) (survey.Beginning, error)
	Erased(ctx context.Context, d survey.Deleted) ([]survey.Waiting, error)
}

// PrefixErasure finds and checks all streams of a prefix: *survey.Surveyor.
type PrefixErasure interface {
	StoredNames(ctx context.Context, q survey.NameQuery) (survey.NamePage, error)
	PrefixErased(ctx context.Context, d survey.DeletedPrefix) ([]survey.Waiting, error)
}

// API is the frontend as an http.Handler. Run serves it.
type API struct {
	cfg     Config
	env     Env
	guard   *Guard
	mux     *http.ServeMux
	metrics *metrics
	bulk    *ingest.Ingester
	tails   *tail.Tailer
	limits  rows.Limits

	erasures *erasureHandler
	groups   *groupHandler
	values   *valueHandler
	queries  *queryHandler

	// The handlers share these with the routes of events and streams, which API serves itself.
	input    *requestReader
	store    *rowStore
	searches *searchLimiter

	workers workers.Pool // for the reads of POST /v1/read; open during Run

	draining atomic.Bool // responses close their connections

	connections, requests, zstd, memory *bounds.Bound
	pages                               *bounds.Bound // of memory: what large pages may have
	rooms                               sync.Pool     // of *[]byte with pieceBytes, empty
}

// memoryPatience is how long a request waits for memory. Those before it are at work, or are
// ended: its turn comes, and a refusal would only have it come again.
const memoryPatience = 5 * time.Second

// New checks the configuration and registers metrics. It starts nothing.
func New(cfg Config, env Env) (*API, error) {
	a := &API{
		cfg:         cfg,
		env:         env,
		guard:       NewGuard(cfg.Hosts),
		mux:         http.NewServeMux(),
		limits:      rows.Limits{EventBytes: cfg.EventBytes, KeyBytes: cfg.KeyBytes, MaxFuture: cfg.MaxFuture, Node: env.Coordinator},
		connections: bounds.New("connections", int64(cfg.Connections), bounds.Patience),
		requests:    bounds.NewPlaces("requests", int64(cfg.Requests), bounds.Patience),
		zstd:        bounds.NewPlaces("zstd bodies", int64(cfg.ZstdBodies), bounds.Patience),
		memory:      bounds.New("bytes of bodies and answers", cfg.MemoryBytes, memoryPatience),
		pages:       bounds.New("bytes of large pages", cfg.MemoryBytes/4*3, memoryPatience),
	}
	a.input = &requestReader{cfg: &a.cfg, limits: &a.limits, zstd: a.zstd, memory: a.memory}
	a.store = newRowStore(env.Coordinator)
	var err error
	if a.searches, err = newSearchLimiter(env.Registerer, cfg.MemoryBytes, env.Running); err != nil {
		return nil, fmt.Errorf("httpapi: register metrics: %w", err)
	}
	a.makeHandlers()
	routes := a.routes()
	if a.metrics, err = newMetrics(env.Registerer, a, routes); err != nil {
		return nil, fmt.Errorf("httpapi: register metrics: %w", err)
	}
	a.store.pauses = a.metrics.pauses
	a.bulk, err = ingest.New(cfg.Bulk, a.limits, ingest.Env{
		Coordinator: env.Coordinator, Physical: env.Physical, IDs: env.IDs, Memory: a.memory, Logger: env.Logger, Registerer: env.Registerer,
		Space: env.SortSpace, Panics: env.Panics,
	})
	if err != nil {
		return nil, fmt.Errorf("httpapi: bulk: %w", err)
	}
	a.tails, err = tail.New(cfg.Tail, tail.Env{
		Source: env.Changes, View: env.View, Physical: env.Physical, Self: env.Self, Space: env.SortSpace,
		Logger: env.Logger, Registerer: env.Registerer, Panics: env.Panics,
	})
	if err != nil {
		return nil, fmt.Errorf("httpapi: tail: %w", err)
	}
	a.register(routes)
	return a, nil
}

// makeHandlers gives each handler the part of the Env that it uses.
func (a *API) makeHandlers() {
	env := &a.env
	a.erasures = &erasureHandler{
		streams: env.Erasure, prefixes: env.Prefixes, matches: env.Matches, finisher: env.Finisher, self: env.Self,
		engine: env.Queries, searches: a.searches, input: a.input, store: a.store, view: env.View,
	}
	a.groups = &groupHandler{store: env.Groups, logins: env.Logins, input: a.input, view: env.View}
	a.values = &valueHandler{valueBytes: a.cfg.ValueBytes, input: a.input, store: a.store, view: env.View}
	a.queries = &queryHandler{
		engine: env.Queries, rejections: env.Rejections, searches: a.searches,
		lister: env.Coordinator, changes: env.Changes, input: a.input, view: env.View, physical: env.Physical, panics: env.Panics,
	}
}

// ServeHTTP answers one request.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	out, began := a.newAnswer(w, r), time.Now()
	r = out.beginTrace(r, began)
	defer out.holder.Close()
	defer out.usage.Close()
	defer a.observe(out, r, began)
	if err := a.env.Panics.Run(panics.HTTP, func() { a.dispatch(out, r) }); err != nil {
		a.fail(out, r, err)
	}
	// HTTP/2 would keep the rest of the answer until its client reads, when the place is another's.
	if r.ProtoMajor == 2 && out.writing.Load() {
		_ = out.Push() // a client that is gone hears nothing
	}
}

// dispatch checks where a request comes from, and passes it to its route.
func (a *API) dispatch(out *answer, r *http.Request) {
	out.Header()["Cross-Origin-Resource-Policy"] = sameOrigin // a page of another site can not even embed an answer
	if r.Body != nil && r.Body != http.NoBody {
		out.rc.SetReadDeadline(time.Now().Add(bodyTimeout))
	}
	path := r.URL.EscapedPath()
	out.level = levelInPath(path)
	switch err := a.guard.Check(r); {
	case err != nil:
		stranger := a.env.Logins.Anonymous(r.RemoteAddr)
		a.fail(out, r, stranger.Refuse("request", "", err))
	case !canonical(path):
		a.fail(out, r, &problem.NotFoundError{Detail: `the path has an empty, "." or ".." segment: pass such a name in ?stream=, or in ?bucket= and ?key=`})
	case out.level != "":
		http.StripPrefix("/r/"+out.level, a.mux).ServeHTTP(out, r)
	default:
		a.mux.ServeHTTP(out, r)
	}
}
