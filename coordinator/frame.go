package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// execution is one attempt of a client's request, under one catalog view.
type execution struct {
	c     *Coordinator
	op    op
	view  *schema.View
	table *schema.TableView // as view has it

	tracer    Tracer    // may be nil
	start     time.Time // of the first attempt
	extension extension
	attempt   int          // how many came before this one
	sick      sickReplicas // that they have found, and that this one leaves out
}

// serveRead is the frame of all reads, scans, listings and changes. It admits the request, runs try
// under withView, and records the outcome with the number of rows that try returns.
func (c *Coordinator) serveRead(ctx context.Context, o op, table *schema.TableView, options ReadOptions,
	try func(context.Context, execution) (rows int, err error),
) (err error) {
	e := execution{c: c, op: o, table: table, tracer: tracerOf(ctx), start: time.Now().Add(-options.Spent)}
	rows := 0
	defer func() {
		if err != watchdog.ErrTakenOver { // the standby's read was recorded in its place
			c.observeRead(ctx, o, options.Level, table.ID, e.start, rows, err)
			noteFailure(e.tracer, err)
		}
	}()
	// A read does not use the session token, so a node that cannot check the token still serves the read.
	if err := c.checkSession(options.Session); err != nil && err.Client {
		return err
	}
	if err := c.admission.BeginRead(); err != nil {
		return err
	}
	defer c.admission.EndRead()

	timeout := c.readTimeout(&options)
	if options.BulkTimeout > timeout {
		e.extension = extension{ctx: ctx, deadline: e.start.Add(options.BulkTimeout)}
	}
	return c.withView(ctx, e, timeout, func(ctx context.Context, e execution) (err error) {
		rows, err = try(ctx, e)
		return err
	})
}

func (c *Coordinator) readTimeout(options *ReadOptions) time.Duration {
	if options.Timeout <= 0 {
		return c.cfg.ReadTimeout
	}
	return options.Timeout
}

// withView calls try with the current view, and again with each newer one that replicas ask for:
// a page may take long enough for several steps of a topology change. It also calls try again
// without replicas that cannot be repaired (sick.go). The caller sets e.op, e.table and e.start.
// The context of try ends when withView returns, and with it the requests to replicas.
func (c *Coordinator) withView(ctx context.Context, e execution, timeout time.Duration, try func(context.Context, execution) error) error {
	e.c = c
	e.view = c.env.View()
	if e.view == nil {
		return ErrNoCatalog
	}
	if err := c.stalledReads(); err != nil {
		return err
	}
	limited := conc.WithLazyDeadline(ctx, e.start.Add(timeout))
	defer limited.Cancel()
	ctx = limited
	table := e.table
	for lostBefore := false; ; e.attempt++ {
		// The caller may have found the table in another view, whose placements have other numbers.
		e.table = e.view.Current(table)
		if e.table == nil {
			return &quorum.UnknownTableError{Table: table.ID}
		}
		err := try(ctx, e)
		retry, ok := errors.AsType[*retryError](err)
		if !ok {
			return err
		}
		e.sick = e.sick.with(retry.sick...)
		switch {
		case retry.stale.version > 0:
			e.view, ok = c.newer(ctx, e.view, retry.stale)
		case retry.impatient || len(retry.sick) > 0:
			ok = ctx.Err() == nil
		default:
			ok = !lostBefore && ctx.Err() == nil
			lostBefore = true
		}
		if !ok {
			return retry.error
		}
		c.metrics.retries.WithLabelValues(opNames[e.op]).Inc()
	}
}

// halfway is when a page ends even if it is not full: its client can go on from there, but not from
// a timeout.
func (e *execution) halfway(ctx context.Context) time.Time {
	deadline, _ := ctx.Deadline()
	return e.start.Add(deadline.Sub(e.start) / 2)
}

// retryError is the failure of an attempt that another may not have. If no other field is set, a
// replica was lost after it had responded, and one more attempt is made without it.
type retryError struct {
	error     // for the client, if there is no further attempt
	stale     staleCatalog
	sick      sickReplicas
	impatient bool // a replica is slow to store a repair
}

// staleCatalog is the newest catalog version for which a replica has refused a request.
type staleCatalog struct {
	version uint64 // 0: none has
	from    ring.NodeID
}

func (s *staleCatalog) note(from ring.NodeID, v wire.Verdict) {
	if v.Code == wire.StaleCatalog && v.Version > s.version {
		*s = staleCatalog{version: v.Version, from: from}
	}
}

// wrap makes a failure one that withView retries, if a replica has found the catalog stale.
func (s staleCatalog) wrap(err error) error {
	if err == nil || s.version == 0 {
		return err
	}
	return &retryError{error: err, stale: s}
}

// caughtUp reports whether newer would return at once. A refusal carries the replica's version, so the
// catalog fetches that version by itself. The fetch may fail: a request that can still reach its quorum
// is not given up for a retry before then.
func (c *Coordinator) caughtUp(than *schema.View, stale staleCatalog) bool {
	v := c.env.View()
	return v.Newer(than) && v.Version.Number >= stale.version
}

// newer returns a view that has the version which a replica asked for, and is newer than the given
// one. It reports false if there is none before ctx ends.
func (c *Coordinator) newer(ctx context.Context, than *schema.View, stale staleCatalog) (*schema.View, bool) {
	if c.caughtUp(than, stale) {
		return c.env.View(), true
	}
	if err := c.env.CatchUp(ctx, stale.from, stale.version); err != nil {
		c.env.Logger.Warn("cannot fetch a newer catalog version from a replica",
			"replica", stale.from, "catalog_version", stale.version, "error", err)
		return nil, false
	}
	v := c.env.View()
	return v, v.Newer(than)
}
