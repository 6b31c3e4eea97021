package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/coordinator/page"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/wire"
)

// ReadOptions are a client's wishes for a read.
type ReadOptions struct {
	Level quorum.Level
	// Timeout counts from the call; 0 is Config.ReadTimeout.
	Timeout time.Duration
	// BulkTimeout replaces a shorter Timeout for a read repair that turns out to be over 2 MiB.
	BulkTimeout time.Duration
	// Session is the last clock value that the client saw; 0 if it has none.
	Session hlc.Timestamp
	// Receipt asks for a receipt.
	Receipt bool
}

// ReadRequest asks for a slice of one partition.
type ReadRequest struct {
	Table     *schema.TableView
	Partition []byte
	// Start (inclusive) and End (exclusive) are encoded clustering suffix bounds;
	// nil is open.
	Start, End []byte
	// Spans are the only parts of that which are wanted, sorted and disjoint; nil: all. A
	// replica reads them, and the static row, at one moment.
	Spans   []record.Span
	Reverse bool
	// MaxRows and MaxBytes bound the page; 0 is Config.PageRows and PageBytes,
	// which also are the most.
	MaxRows, MaxBytes int
	Options           ReadOptions

	among []ring.NodeID // the only replicas that may be asked; nil: all
}

// Row is one visible row of an answer.
type Row = page.Row

// ReadResult is one page of a partition: merged over as many replicas as the
// level asks for, visible rows only.
type ReadResult struct {
	Rows []Row // in walk order
	// Static has the visible cells of the partition's static row.
	Static record.Row
	// More: the page ended at a limit, or had taken half of its time, and rows may
	// remain after the suffix End. Where much was deleted it may have no rows.
	More bool
	End  []byte
	// Deleted is the range tombstones that the read has carried: at least those over its rows.
	// A request whose Start equals its End gets all of the partition's.
	Deleted []record.RangeTombstone
	Clock   hlc.Timestamp // for the client's session token
	Receipt *Receipt

	reader *reader
}

// Release gives back the memory of all that the result refers to, for other reads. Who does
// not call it leaves it to the garbage collector.
func (r *ReadResult) Release() {
	if r.reader == nil {
		return
	}
	r.reader.c.pages.Put(r.reader.page.Free())
	for _, a := range r.reader.first {
		if a != nil && a.Free != nil {
			a.Free()
		}
	}
	*r = ReadResult{}
}

// Read returns a page of a partition. Errors: *UnavailableError, *TimeoutError,
// *OverloadedError, *LevelError, *SkewedError, *UnknownTableError, ErrNoCatalog,
// ErrStopping.
func (c *Coordinator) Read(ctx context.Context, req *ReadRequest) (*ReadResult, error) {
	start := time.Now()
	result, err := c.read(ctx, req, start)
	if err != nil {
		c.observeRead(opRead, req.Options.Level, req.Table.ID, start, 0, err)
		return nil, err
	}
	c.observeRead(opRead, req.Options.Level, req.Table.ID, start, len(result.Rows), nil)
	return result, nil
}

func (c *Coordinator) read(ctx context.Context, req *ReadRequest, start time.Time) (*ReadResult, error) {
	if err := c.env.Clock.CheckClient(req.Options.Session); err != nil {
		return nil, &SkewedError{Client: true, Field: "session", Err: err}
	}
	if err := c.admission.BeginRead(); err != nil {
		return nil, err
	}
	defer c.admission.EndRead()
	extension := c.newExtension(ctx, start, req.Options)
	deadline := start.Add(c.readTimeout(req.Options))
	bounded := *req
	bounded.MaxRows = wire.AtMost(req.MaxRows, c.cfg.PageRows)
	bounded.MaxBytes = wire.AtMost(req.MaxBytes, c.cfg.PageBytes)
	view := c.env.View()
	if view == nil {
		return nil, ErrNoCatalog
	}
	// Another catalog version may have come since the caller looked the table up: placements have
	// other numbers then.
	if bounded.Table = view.Current(req.Table); bounded.Table == nil {
		return nil, &quorum.UnknownTableError{Table: req.Table.ID}
	}
	for first := true; ; first = false {
		r, err := c.newReader(ctx, deadline, view, &bounded)
		if err != nil {
			return nil, err
		}
		r.extension = extension
		err = r.run(bounded.Table)
		if err == nil {
			return r.result(req, start), nil
		}
		retry, cancel := context.WithDeadline(ctx, deadline)
		newer, err := c.nextTry(retry, view, err, first)
		cancel()
		if err != nil {
			return nil, err
		}
		table := newer.Current(req.Table)
		if table == nil {
			return nil, &quorum.UnknownTableError{Table: req.Table.ID}
		}
		c.metrics.retries.WithLabelValues(opNames[opRead]).Inc()
		view, bounded.Table = newer, table
	}
}

// nextTry returns the view by which a read or a scan is tried again, or the error for its
// client. Each try has a newer view, but for one without a replica that was lost.
func (c *Coordinator) nextTry(ctx context.Context, view *schema.View, err error, first bool) (*schema.View, error) {
	if stale, ok := errors.AsType[*staleError](err); ok {
		if newer, ok := c.newer(ctx, view, stale.from, stale.version); ok {
			return newer, nil
		}
		return nil, stale.err
	}
	if lost, ok := errors.AsType[lostError](err); ok {
		if first && ctx.Err() == nil {
			return view, nil
		}
		return nil, lost.error
	}
	return nil, err
}

// result is the answer of a reader whose page is done.
func (r *reader) result(req *ReadRequest, start time.Time) *ReadResult {
	result := &ReadResult{Clock: r.c.Clock(), reader: r}
	// Clients' timestamps do not move the clock, and who overwrites what was read
	// must be above it. What is skewed would be refused when the client sends it back.
	if newest := hlc.Timestamp(r.page.Newest()); r.c.env.Clock.CheckClient(newest) == nil {
		result.Clock = max(result.Clock, newest)
	}
	result.Rows, result.More = r.page.Rows()
	result.End, result.Deleted, result.Static = r.page.End(), r.page.Deleted(), r.page.Static()
	if req.Options.Receipt {
		result.Receipt = r.receipt(r.view.Version.Number, start)
		result.Receipt.Repaired = r.repaired
	}
	return result
}

// halfway is when a page that is not full ends where it is: from there its client goes
// on, but not from a timeout.
func halfway(start, deadline time.Time) time.Time { return start.Add(deadline.Sub(start) / 2) }

func (c *Coordinator) readTimeout(o ReadOptions) time.Duration {
	if o.Timeout > 0 {
		return o.Timeout
	}
	return c.cfg.ReadTimeout
}
