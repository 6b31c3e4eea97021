package exec

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/function"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/roles"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// Coordinator reads and writes rows: *coordinator.Coordinator.
type Coordinator interface {
	rows.Coordinator
	CommitLogged(context.Context, *coordinator.Write) (*coordinator.Result, error)
	CommitCounters(context.Context, *coordinator.Write) error
}

// Catalog has the schema: *catalog.Catalog.
type Catalog interface {
	View() *schema.View
	Define(context.Context, schema.Change) (changed bool, err error)
	Refresh(context.Context) error
}

// Env is what an Executor uses of the node around it. Every field but MutationBytes, Undo, Untold, RequestLog and Panics is needed.
type Env struct {
	// Timeout is how long replicas are waited for, each time that they are asked.
	Timeout time.Duration
	Budget  int64 // of the node's memory
	MaxSkew time.Duration
	Limits  rows.Limits // of dunlin.events, as over HTTP
	// MutationBytes limits a row, a mutation and a logged batch; 0 leaves that to the Coordinator.
	MutationBytes int

	Self        ring.NodeID
	Coordinator Coordinator
	Catalog     Catalog
	System      *system.Tables
	Roles       *roles.Roles
	Clock       *hlc.Clock
	IDs         *event.IDs
	Seed        [32]byte // of uuid()
	Logger      *slog.Logger
	Registerer  prometheus.Registerer

	// Undo keeps dropped and truncated tables. Nil: their rows go at once.
	Undo UndoPolicy
	// Untold finds the nodes that go on serving such tables. Nil: clients are not warned of them.
	Untold UntoldFinder
	// RequestLog has the statements that are slow, or fail for lack of replicas. Nil: they are not logged.
	RequestLog *requestlog.Log
	// Panics recovers the panics of statements. Nil: they are recovered, and logged to Logger.
	Panics *panics.Guard
}

// UndoPolicy decides whether a DROP or TRUNCATE can be undone.
type UndoPolicy interface {
	// UndoFor says for how long tables that are removed now are kept, or else why they are not.
	UndoFor(ctx context.Context, tables []uint32) (_ schema.Undo, whyNot string)
}

// UntoldFinder warns of nodes that have not heard of a DROP or TRUNCATE: *catalog.Catalog.
type UntoldFinder interface {
	// UntoldWarning is empty unless such nodes hold a quorum of a range of the removed tables.
	UntoldWarning(ctx context.Context, before *schema.View, removed []*schema.TableView) string
}

// Session is what a connection adds to its requests. It belongs to one goroutine.
type Session struct {
	Keyspace string
	Caller   login.Caller
	Version  int           // of the protocol
	Timeout  time.Duration // of a request, with all that it waits for
	Patient  bool          // its Timeout is longer than usual
	Arrived  time.Time     // of the requests at hand
	Releases bool          // the caller calls Answer.Release
	Warned   *Warned       // shared by the sessions of a connection; nil repeats all warnings
	Permits  usage.Permits // are suspended while a write waits for its user's limit; nil: it does not wait
	// Standby runs the request again if a read of the local disk is stuck. Nil: no read runs inline.
	Standby watchdog.Standby

	admitted bool // that limit has admitted the request at hand, together with others
}

// Deadline is when the requests at hand are answered at the latest.
func (s *Session) Deadline() time.Time { return s.Arrived.Add(s.Timeout) }

// Answer is what a client is told: Err, or else Result.
type Answer struct {
	Result   wire.Result
	Err      *wire.Error
	Warnings []string
	// Release, unless nil, is to be called once the rows are sent or dropped. Until then a very large
	// result keeps its permit, so that slow clients cannot pile them up. It needs Session.Releases.
	Release func()
}

// Executor runs statements. It is safe for concurrent use.
type Executor struct {
	env       Env
	functions function.Env
	prepared  cache
	limiters  limiters
	rowSizes  sync.Map  // of *rowSizes, by the table's identity
	writers   sync.Pool // of *writer
	metrics   *metrics
	spare     *semaphore.Weighted // reads, for INs

	mu     sync.Mutex // guards random
	random *rand.ChaCha8
}

// New registers metrics.
func New(env Env) (_ *Executor, err error) {
	if env.Timeout <= 0 {
		return nil, fmt.Errorf("cql: the timeout is %s: give more than 0", env.Timeout)
	}
	if env.Panics == nil {
		env.Panics = panics.New(env.Logger)
	}
	e := &Executor{env: env, limiters: newLimiters(env.Budget), random: rand.NewChaCha8(env.Seed)}
	e.spare = semaphore.NewWeighted(spareReads)
	e.functions = function.Env{Now: env.Clock.Wall, TimeUUID: e.timeUUID, UUID: e.uuid}
	e.metrics, err = newMetrics(env.Registerer, &e.prepared)
	return e, err
}

func (e *Executor) timeUUID() [16]byte { return e.env.IDs.Next(e.env.Clock.Wall()) }

func (e *Executor) uuid() [16]byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	return uuid.Must(uuid.NewRandomFromReader(e.random))
}

// call is one request on its way.
type call struct {
	*Executor
	ctx          context.Context
	session      *Session
	request      *wire.Request
	kind         kind
	writing      wire.WriteType // empty: it has not got that far
	sent         bool           // some of it may be stored
	input        int            // bytes of the request's texts and values
	bulk         bool           // it writes bulk data, or expects to read some
	unrepeatable bool           // running it again may store something twice
	noWait       bool           // it must not wait for a larger permit
	warnings     []string
	deletes      []streamDelete // for the audit log
	size         size           // of the permit that it has
	lease        *bounds.Holder // holds its permits; nil while it is small
	usage        usage.Write
	admitted     bool // admitWrite has run

	trace         *requestlog.Trace // nil: it is not logged
	timeoutLogged bool
}

// Do runs a request. The answer may alias it, and is empty if Session.Standby has taken over.
func (e *Executor) Do(ctx context.Context, s *Session, r *wire.Request) (a Answer) {
	limited := conc.WithLazyDeadline(ctx, s.Deadline())
	defer limited.Cancel()
	traced := new(tracedCall)
	traced.own.Begin(limited, e.env.RequestLog, s.Arrived)
	ctx = &traced.own
	traced.call = call{Executor: e, ctx: ctx, session: s, request: r, trace: &traced.own}
	c, began := &traced.call, time.Now()
	c.input = inputBytes(r)
	c.bulk = c.input > bulk.Threshold
	defer c.usage.Close()
	defer func() {
		if s.Releases && c.size == huge && a.Result != nil {
			a.Release = c.shrink
		} else {
			c.shrink()
		}
	}()
	var result wire.Result
	err := e.env.Panics.Do(panics.CQL, func() (err error) {
		result, err = c.do()
		if gone(err) && c.kind != kindBatch { // truncated or dropped meanwhile, with all that this has written
			_ = e.env.Catalog.Refresh(ctx) // else it fails again in the same way
			result, err = c.do()
		}
		return err
	})
	if err == watchdog.ErrTakenOver { // the standby has sent and recorded the answer
		return Answer{}
	}
	return c.answer(result, err, began, time.Since(began))
}

func gone(err error) bool { return is[*quorum.UnknownTableError](err) }

func (c *call) answer(result wire.Result, err error, began time.Time, took time.Duration) Answer {
	defer c.logRequest(began.Add(took), err) // after tell
	c.auditDeletes(err)
	if c.metrics.seconds[c.kind].Observe(took.Seconds()); err == nil {
		return Answer{Result: result, Warnings: c.warnings}
	}
	told := c.tell(err)
	c.metrics.errors.WithLabelValues(kindNames[c.kind], told.Code.String()).Inc()
	return Answer{Err: told}
}

func (c *call) do() (wire.Result, error) {
	if c.request.HasNow {
		return nil, wire.Invalidf("now_in_seconds is not supported: expiry never depends on a client's clock")
	}
	switch c.request.Op {
	case wire.OpPrepare:
		return c.prepare()
	case wire.OpBatch:
		return c.batch()
	}
	b, err := c.bind(&c.request.Statement)
	switch {
	case err != nil:
		return nil, err
	case b.Select != nil:
		return c.read(&b)
	case b.Batch || b.Writes != nil:
		return c.mutate([]bound{b}, b.Logged)
	}
	return c.other(b.statement)
}

// other runs a statement that has no plan.
func (c *call) other(s *statement) (wire.Result, error) {
	switch ast := s.ast.(type) {
	case *parse.Use:
		return fresh(c, func(v *schema.View) (wire.Result, error) {
			if v.Keyspace(ast.Keyspace) == nil && !system.IsKeyspace(ast.Keyspace) {
				return nil, wire.Invalidf("Keyspace '%s' does not exist", ast.Keyspace)
			}
			return wire.SetKeyspace(ast.Keyspace), nil
		})
	case *parse.ListRoles, *parse.ListPermissions:
		if err := c.env.Catalog.Refresh(c.ctx); err != nil {
			return nil, unconfirmed("too few nodes responded to confirm that this node has the newest roles", err)
		}
	case *parse.Describe:
		return c.describe(ast, s.keyspace)
	}
	if roles.Handles(s.ast) {
		return c.env.Roles.Do(c.ctx, &c.session.Caller, s.keyspace, s.ast)
	}
	return c.define(s)
}

// describe works without a majority, as system_schema does, because it shows how to read this node's rows.
func (c *call) describe(ast *parse.Describe, keyspace string) (wire.Result, error) {
	behind := c.env.Catalog.Refresh(c.ctx)
	v := c.env.Catalog.View()
	if v == nil {
		return nil, coordinator.ErrNoCatalog
	}
	if err := c.grow(large); err != nil {
		return nil, err
	}
	result, err := c.env.System.Describe(ast, keyspace, v)
	switch {
	case behind == nil, errors.Is(err, wire.ErrNoKeyspace):
	case is[*wire.Error](err):
		err = unsure(behind)
	default:
		c.warn("This schema is unconfirmed, and may be outdated: too few nodes responded to tell whether a newer one exists")
	}
	return result, err
}

func (c *call) define(s *statement) (wire.Result, error) {
	d, err := fresh(c, func(v *schema.View) (*define.Definition, error) { return define.Plan(s.ast, s.keyspace, v) })
	if err != nil {
		return nil, err
	}
	needs := access.Grant{Right: access.Define, On: d.Needs}
	if _, truncates := s.ast.(*parse.Truncate); truncates {
		needs.Right = access.Write
	}
	if err := roles.Check(&c.session.Caller, &needs); err != nil {
		return nil, err
	}
	changed, differences, err := c.decide(s.ast, d)
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code == wire.CodeUnauthorized {
		return nil, c.session.Caller.Refuse(d.Did, d.Needs.String(), err)
	}
	if changed || err != nil {
		c.session.Caller.AuditDetail(d.Did, d.Needs.String(), differences.String(), err)
	}
	if !changed || err != nil {
		return nil, err
	}
	return d.Result, nil
}

// fresh works something out by the present catalog. If that fails it tries the newest one that
// other nodes have: drivers are told that all nodes agree on the schema. Only by that one does it refuse.
func fresh[T any](c *call, by func(*schema.View) (T, error)) (result T, err error) {
	v := c.env.Catalog.View()
	if v == nil {
		return result, coordinator.ErrNoCatalog
	}
	if result, err = by(v); err == nil {
		return result, nil
	}
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code == wire.CodeUnauthorized {
		return result, c.session.Caller.Refuse(kindNames[c.kind], "", err)
	}
	if errors.Is(err, wire.ErrNoKeyspace) { // no schema mends that
		return result, err
	}
	behind := c.env.Catalog.Refresh(c.ctx)
	if newer := c.env.Catalog.View(); newer != v {
		result, err = by(newer)
	}
	if behind != nil && is[*wire.Error](err) {
		err = unsure(behind)
	}
	return result, err
}

// warn adds a warning, once.
func (c *call) warn(format string, args ...any) {
	const most = 8
	if text := fmt.Sprintf(format, args...); len(c.warnings) < most && !slices.Contains(c.warnings, text) {
		c.warnings = append(c.warnings, text)
	}
}

// may checks a right on a partition, or with nil on all of a table.
func (c *call) may(right access.Right, t *schema.TableView, partition []byte) error {
	g := access.Grant{Right: right, On: access.Scope{Keyspace: t.Keyspace, Table: t.Name}}
	if isEvents(t) {
		g.On.Stream = string(partition)
	}
	if right != access.Read && isGroups(t.Keyspace, t.Name) && !c.session.Caller.Administers() {
		return wire.Unauthorizedf("User %s may not write to the rows of consumer groups: that needs a superuser. "+
			`The creator of a group changes it with "dunlin group"`, c.session.Caller.Name)
	}
	return roles.Check(&c.session.Caller, &g)
}

func isEvents(t *schema.TableView) bool { return t.AppendOnly && t.Identity() == schema.EventsTable }

var levels = map[wire.Consistency]quorum.Level{
	wire.Any: quorum.Any, wire.One: quorum.One, wire.Two: quorum.Two, wire.Three: quorum.Three, wire.Quorum: quorum.Quorum,
	wire.All: quorum.All, wire.LocalOne: quorum.LocalOne, wire.LocalQuorum: quorum.LocalQuorum, wire.EachQuorum: quorum.EachQuorum,
}

func levelOf(c wire.Consistency) (quorum.Level, error) {
	level, ok := levels[c]
	if !ok {
		return 0, wire.Invalidf("You must use conditional updates for serializable writes: add IF to the statement, or use another level than %s", c)
	}
	return level, nil
}
