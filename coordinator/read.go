package coordinator

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/page"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// ReadOptions are the client's options of a read.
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
	// Serial makes a Read at Quorum or LocalQuorum linearizable with the conditional writes of its
	// partition, page by page. It has no receipt, and may also fail as Update does.
	Serial bool

	// Spent is the time that the read has waited for ReadMany. It counts toward its timeout and its latency.
	Spent time.Duration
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
	// Standby lets a read that only this node must answer run inline, on the caller's goroutine. If the
	// disk holds that up, Standby responds to the client, and Read later fails with watchdog.ErrTakenOver.
	Standby watchdog.Standby

	among  []ring.NodeID // the only replicas that may be asked; nil: all
	stored bool          // rows are wanted as they are stored, with tombstones
}

// Row is one visible row of a result.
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
	// Now is the Unix second at which a serial read or an update has judged what is expired; else 0.
	Now int64
	// Newest is the largest timestamp of what an update has read, deletions included; else 0.
	Newest int64

	c      *Coordinator
	page   *page.Page
	reader *reader // nil for a result of ReadMany
}

// Release gives back the memory of all that the result refers to, for other reads. Without
// it, that is left to the garbage collector.
func (r *ReadResult) Release() {
	if r.page == nil {
		return
	}
	r.c.pages.Put(r.page.Free())
	if r.reader != nil {
		r.reader.free()
	}
	*r = ReadResult{}
}

// Read returns a page of a partition. Errors: *UnavailableError, *TimeoutError,
// *OverloadedError, *LevelError, *SkewedError, *UnknownTableError, ErrNoCatalog,
// ErrStopping.
func (c *Coordinator) Read(ctx context.Context, req *ReadRequest) (*ReadResult, error) {
	result, err := c.read(ctx, req)
	if err != watchdog.ErrTakenOver { // the standby's read is counted in its place
		c.samplePartition(ctx, req, result)
	}
	return result, err
}

func (c *Coordinator) read(ctx context.Context, req *ReadRequest) (*ReadResult, error) {
	if req.Options.Serial {
		return c.readSerial(ctx, req)
	}
	var result *ReadResult
	err := c.serveRead(ctx, opRead, req.Table, req.Options, func(ctx context.Context, e execution) (int, error) {
		r, err := newReader(ctx, e, req)
		if err != nil {
			return 0, err
		}
		r.watched.Standby = req.Standby
		if err := r.run(); err != nil {
			return 0, err
		}
		result = r.result(req.Options.Receipt)
		return len(result.Rows), nil
	})
	return result, err
}

// fill takes over a page that is done.
func (r *ReadResult) fill(c *Coordinator, p *page.Page) {
	r.c, r.page = c, p
	r.Rows, r.More = p.Rows()
	r.End, r.Deleted, r.Static = p.End(), p.Deleted(), p.Static()
	r.Clock = c.SessionAfter(hlc.Timestamp(p.Newest()))
}

// result returns the page of a reader that has run.
func (r *reader) result(withReceipt bool) *ReadResult {
	result := &ReadResult{reader: r}
	result.fill(r.c, r.page)
	if withReceipt {
		result.Receipt = r.receipt(&r.machine.Sets()[0])
		result.Receipt.Repaired = r.repaired
	}
	return result
}
