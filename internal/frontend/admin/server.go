package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/target"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// Node is what the admin port shows and does: *node.Node.
type Node interface {
	Showing
	// SetTable changes settings of a table ("keyspace.table").
	SetTable(ctx context.Context, table string, change schema.Settings) error
}

// Showing is what a node tells about itself and its cluster.
type Showing interface {
	// Status need not set Change: Progress tells that.
	Status() (Status, error)
	// Top lists the heaviest partitions of a table ("keyspace.table"), or of all tables if it is empty.
	Top(ctx context.Context, table string, by survey.Measure, most int) (client.Top, error)
}

// Healing is the part of a node that makes replicas equal: *node.Healing.
type Healing interface {
	Hints() Hints
	// ReplayHints makes replay look at once whether targets are alive.
	ReplayHints() error
	Repair() Repair
	// RepairNow hurries anti-entropy, for one table or all.
	RepairNow(table string) error
	// AcceptLoss gives up the damaged rows that no replica can read.
	AcceptLoss(ctx context.Context) error
}

// Env is what the admin port uses of the node around it.
// A part that serves routes must be set if those are called.
type Env struct {
	Node      Node
	Readiness Readiness
	Healing   Healing
	Topology  Topology
	Joining   Joining

	Access   Protecting
	Logins   *login.Logins
	Key      string // of those who can read the data directory
	Gatherer prometheus.Gatherer
	Guard    Guard // nil lets all pass
	// PublicMetrics serves /metrics without a login, also in a protected cluster.
	PublicMetrics bool
	// Connections bounds how many may be open at once; nil: nothing does.
	Connections *bounds.Bound
	// Data answers /readyz?data=true. If it is nil, the node lacks no data.
	Data DataReadiness
	// Catalog is confirmed for the routes that need it, and has the old values for the audit log.
	// Nil: nothing is confirmed, and the log has only the new values.
	Catalog catalogReader
	// Tables plans changes of tables.
	Tables TablePlanner
	// Retention manages the retention rules of streams.
	Retention RetentionRules
	// Undo manages offline tables.
	Undo Undoer
	// Backups records finished backups.
	Backups BackupRecorder
	// BackupSource serves the reads of backups.
	BackupSource BackupSource
	// Restores takes the steps of restores.
	Restores *target.Service
	// RestoreMemory limits the bytes that those requests hold; nil: nothing does.
	RestoreMemory *bounds.Bound
	// Examiner asks all members for their reports.
	Examiner Examiner
	// Staleness asks all members for their measurements.
	Staleness StalenessSource
	// Traffic asks all members for their request counters.
	Traffic TrafficSource
	// Queries lists and cancels the queries of all members.
	Queries queryControl
	// Synopses reports and builds the synopses of all members.
	Synopses synopsisSource
	// Clocks confirms the machines' time.
	Clocks clockConfirmer
	// Console serves the web console, the data API and CQL. If it is nil, the port has none of them.
	Console Console
	// ServesData reports whether the console's rules let a request get at stored data. Nil: they never do.
	ServesData func(*http.Request) bool
	// Panics recovers the panics of requests. Nil: they are not recovered.
	Panics *panics.Guard
}

// Console takes some of the port's requests, and authenticates them itself.
type Console interface {
	// Handler returns nil for a request that is not the console's.
	Handler(*http.Request) http.Handler
}

// TablePlanner tells what a change of a table would delete: *node.Node.
type TablePlanner interface {
	PlanTable(ctx context.Context, table string, change schema.Settings) (client.TablePlan, error)
}

// Guard tells requests that a web page may have made.
type Guard interface {
	Host(*http.Request) error // it is for another name than this node's
	Page(*http.Request) error // a page of another site has made it
}

// Server is the admin port's handler.
type Server struct {
	env Env
	mux *http.ServeMux

	backupReads *recentReads
}

// operationTimeout bounds a change of the catalog.
const operationTimeout = 15 * time.Second

// New makes the admin port.
func New(env Env) (*Server, error) {
	if env.Node == nil || env.Access == nil || env.Logins == nil || env.Gatherer == nil {
		return nil, errors.New("admin: Env.Node, Env.Access, Env.Logins and Env.Gatherer are needed")
	}
	s := &Server{env: env, mux: http.NewServeMux(), backupReads: &recentReads{}}
	for _, rt := range s.routes() {
		s.mux.Handle(rt.pattern, s.serve(rt))
	}
	return s, nil
}

// route is one method of one path.
type route struct {
	pattern   string // "METHOD /path", as http.ServeMux has it
	who       audience
	exemption exemption
	handle    http.HandlerFunc
}

func (s *Server) routes() []route {
	return append(s.restoreRoutes(), []route{
		{"GET /{$}", anybody, aboutNode, showRoot},
		{"GET /healthz", anybody, aboutNode, s.health},
		{"GET /readyz", anybody, aboutNode, s.ready},
		{"GET /metrics", monitors, aboutNode, metricsHandler(s.env.Gatherer).ServeHTTP},
		{"GET /v1/status", onlookers, diagnostic, timed(s.status)},
		{"GET /v1/doctor", onlookers, diagnostic, s.diagnose},
		{"GET /v1/doctor/safe-to-stop", onlookers, diagnostic, s.safeToStop},
		{"GET /v1/clock", onlookers, diagnostic, s.clocks},
		{"POST /v1/clock/confirm", administrators, loneClock, timed(s.confirmClock)},
		{"GET /v1/staleness", onlookers, diagnostic, s.staleness},
		{"GET /v1/layout", onlookers, confirmed, s.layout},
		{topRoute, administrators, asksMembers, s.top},
		{"GET /v1/streams/top", onlookers, asksMembers, s.topStreams},
		{"GET /v1/traffic", onlookers, asksMembers, s.traffic},
		{"GET /v1/queries", onlookers, asksMembers, s.withQueries(s.listQueries)},
		{"DELETE /v1/queries/{id}", administrators, asksMembers, s.withQueries(s.cancelQuery)},
		{"POST /v1/layout/plan", administrators, confirmed, timed(s.plan)},
		{"POST /v1/layout/changes", administrators, confirmed, timed(s.change)},
		{"GET /v1/layout/change", onlookers, confirmed, timed(s.progress)},
		{"DELETE /v1/layout/change", administrators, confirmed, withoutParameters(s.abort)},
		{"POST /v1/init", keyHolders, founding, s.init},
		{"POST /v1/invitations", administrators, confirmed, s.invite},
		{"DELETE /v1/invitations", administrators, confirmed, withoutParameters(s.revokeInvitations)},
		{"POST /v1/recover", keyHolders, recovery, timed(s.recoverCluster)},
		{"POST /v1/recover/plan", keyHolders, recovery, timed(s.planRecovery)},
		{"DELETE /v1/recover/loss", administrators, confirmed, s.clearRecoveryLoss},
		{"PUT /v1/tables/{table}", administrators, confirmed, timed(s.setTable)},
		{"POST /v1/tables/{table}/plan", administrators, confirmed, timed(s.planTable)},
		{"GET /v1/stream-retention", onlookers, confirmed, s.retaining(s.streamRetention)},
		{"POST /v1/stream-retention", administrators, confirmed, s.retaining(s.changeStreamRetention)},
		{"GET /v1/offline-tables", onlookers, confirmed, s.undoing(s.offlineTables)},
		{"POST /v1/tables/{table}/undrop", administrators, confirmed, s.undoing(s.undrop)},
		{"POST /v1/tables/{table}/merge", administrators, confirmed, s.undoing(s.merge)},
		{"POST /v1/tables/{table}/forget", administrators, confirmed, s.undoing(s.forget)},
		{"GET /v1/hints", onlookers, aboutNode, s.hints},
		{"POST /v1/hints", administrators, aboutNode, s.replayHints},
		{"GET /v1/repair", onlookers, aboutNode, s.repair},
		{"POST /v1/repair", administrators, aboutNode, s.repairNow},
		{"POST /v1/repair/accept-loss", administrators, confirmed, withoutParameters(s.acceptLoss)},
		{"GET /v1/synopses", onlookers, asksMembers, s.synopses},
		{"POST /v1/synopses", administrators, asksMembers, s.buildSynopses},
		{"POST /v1/backups", administrators, confirmed, s.reportBackup},
		{"POST /v1/backup/catalog", administrators, allowsStale, timed(s.backupCatalog)},
		{"POST /v1/backup/segments", administrators, movesRows, s.backupSegment},
		{"GET /v1/users", onlookers, confirmed, s.users},
		{"POST /v1/users", administrators, confirmed, s.changeUser},
		{"POST /v1/auth", administrators, confirmed, s.protect},
		{"GET /v1/ca", onlookers, connecting, s.authority},
		{"POST /v1/ca", administrators, confirmed, s.rotateAuthority},
		{"GET /debug/pprof/", keyHolders, aboutNode, pprof.Index},
		{"GET /debug/pprof/cmdline", keyHolders, aboutNode, pprof.Cmdline},
		{"GET /debug/pprof/profile", keyHolders, aboutNode, pprof.Profile},
		{"GET /debug/pprof/symbol", keyHolders, aboutNode, pprof.Symbol},
		{"GET /debug/pprof/trace", keyHolders, aboutNode, pprof.Trace},
	}...)
}

// ServeHTTP answers one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	out := &response{ResponseWriter: w}
	if err := s.env.Panics.Run(panics.Admin, func() { s.dispatch(out, r) }); err != nil {
		out.abort(err)
	}
}

// dispatch passes a request to the console, or to its route.
func (s *Server) dispatch(w http.ResponseWriter, r *http.Request) {
	if s.env.Console != nil {
		if h := s.env.Console.Handler(r); h != nil {
			h.ServeHTTP(w, r)
			return
		}
	}
	holder := bounds.NewHolder(r, nil)
	defer holder.Close()
	r = r.WithContext(conc.WithTask(r.Context(), "admin")) // a copy: net/http looks at its own body
	r.Body = holder.Body(r.Body)
	s.mux.ServeHTTP(w, r)
}

// Run serves until ctx ends and requests in flight are answered.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	server := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, ConnContext: bounds.ConnContext}
	if s.env.Connections != nil {
		l = s.env.Connections.Listen(l)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	select {
	case err := <-served:
		return fmt.Errorf("admin: serve: %w", err)
	case <-ctx.Done():
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	err := server.Shutdown(drain)
	if err != nil {
		err = server.Close() // a profile or scrape that takes longer is cut off
	}
	<-served
	return err
}

func (s *Server) health(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, "ok\n") // a client that is gone hears nothing
}

func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	confirms := query.Get("confirmed") == "true"
	if confirms {
		if _, err := s.confirm(r.Context()); err != nil {
			unavailable(w, err)
			return
		}
	}
	status, err := s.env.Node.Status()
	if err == nil {
		status.Change, err = s.env.Topology.Progress(r.Context())
	}
	if err != nil {
		fail(w, http.StatusInternalServerError, err.Error(), "")
		return
	}
	if s.env.Backups != nil {
		status.LastBackup = s.env.Backups.LastBackup()
	}
	// Asking all members is optional, because commands poll this route.
	asked := query.Get("members") == "all" && s.addReports(r.Context(), &status)
	status.Unconfirmed = !confirms && lacksMajority(status.Members, asked)
	answer(w, status)
}

func (s *Server) layout(w http.ResponseWriter, _ *http.Request) {
	layout := s.env.Topology.Layout()
	if layout == nil {
		fail(w, http.StatusServiceUnavailable, "this node has not joined a cluster yet", "")
		return
	}
	answer(w, layout)
}

func (s *Server) hints(w http.ResponseWriter, _ *http.Request) { answer(w, s.env.Healing.Hints()) }

func (s *Server) replayHints(w http.ResponseWriter, _ *http.Request) {
	if err := s.env.Healing.ReplayHints(); err != nil {
		fail(w, http.StatusConflict, err.Error(), "")
		return
	}
	answer(w, s.env.Healing.Hints())
}

func (s *Server) repair(w http.ResponseWriter, _ *http.Request) { answer(w, s.env.Healing.Repair()) }

func (s *Server) repairNow(w http.ResponseWriter, r *http.Request) {
	hurry := func() error { return s.env.Healing.RepairNow(r.URL.Query().Get("table")) }
	switch err := s.confirmRefusal(r.Context(), isNotFound, hurry); {
	case isNotFound(err):
		fail(w, http.StatusNotFound, err.Error(), "table")
	case isUnconfirmed(err):
		unavailable(w, err)
	case err != nil:
		fail(w, http.StatusConflict, err.Error(), "")
	default:
		answer(w, s.env.Healing.Repair())
	}
}

// ParseRetention reads a length of time with days and weeks (30d, 2w, 36h), or
// "unlimited".
func ParseRetention(text string) (time.Duration, error) {
	if text == "unlimited" {
		return 0, nil
	}
	d, err := units.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("retention is %q: give a length of time such as 30d, 26w or 36h, or unlimited", text)
	}
	return d, nil
}

// operate makes a change, audits it, and answers with its result, which may hold a secret.
func operate[T any](w http.ResponseWriter, r *http.Request, did, on string, do func(context.Context) (T, error)) {
	ctx, cancel := context.WithTimeout(r.Context(), operationTimeout)
	defer cancel()
	result, err := do(ctx)
	if audit(w, did, on, err) != nil {
		refuse(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	answer(w, result)
}

// timed gives a handler's request the deadline of an operation.
func timed(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), operationTimeout)
		defer cancel()
		handle(w, r.WithContext(ctx))
	}
}

// respond answers with the result of a call, or lets refuse answer with the call's error.
func respond(w http.ResponseWriter, result any, err error, refuse func(http.ResponseWriter, error)) {
	if err != nil {
		refuse(w, err)
		return
	}
	answer(w, result)
}

func isNotFound(err error) bool { return errors.As(err, new(*schema.NotFoundError)) }

// isOwnDiskFault reports whether this node's disk hangs or has no space, so that another node may succeed.
func isOwnDiskFault(err error) bool {
	return errors.Is(err, hlc.ErrCeiling) || errors.Is(err, nospace.ErrNoSpace)
}

// unavailable answers with an error that another attempt may get past.
func unavailable(w http.ResponseWriter, err error) {
	failWith(w, http.StatusServiceUnavailable, err, "")
}

func answer(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // the types are ours; a client that is gone hears nothing
}

// fail answers with a problem (RFC 9457).
func fail(w http.ResponseWriter, status int, detail, field string) {
	writeProblem(w, problem{Problem: client.Problem{Status: status, Detail: detail, Field: field}})
}

// failWith is fail with the text and the reason code of an error.
func failWith(w http.ResponseWriter, status int, err error, field string) {
	writeProblem(w, problem{client.Problem{Status: status, Detail: err.Error(), Reason: reasonOf(err), Field: field}, causeOf(err)})
}

// reasonOf is the reason code of an error's problem, or empty.
func reasonOf(err error) string {
	switch {
	case errors.As(err, new(*UnfinishedMergeError)):
		return client.ReasonMergeUnfinished
	case isUnconfirmed(err):
		return client.ReasonCatalogUnconfirmed
	}
	return ""
}

// problem adds the member that only the console reads.
type problem struct {
	client.Problem
	Cause string `json:"cause,omitempty"` // see AdvisedError
}

func writeProblem(w http.ResponseWriter, p problem) {
	p.Type = "about:blank"
	p.Title = http.StatusText(p.Status)
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p)
}
