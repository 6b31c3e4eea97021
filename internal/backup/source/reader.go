package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Env is what a Reader uses of its node.
type Env struct {
	// View is nil while the node is not a member.
	View func() *schema.View
	// Refresh fetches the newest catalog.
	Refresh func(context.Context) error
	Scan    func(context.Context, *coordinator.ScanRequest) (*coordinator.ScanResult, error)
	Sums    func(context.Context, *coordinator.SumsRequest) (map[uint32]record.Digest, error)
	// Now is the time by which the node's scans hide expired rows.
	Now func() time.Time
	// Pace is the share of the time that background work may run, from 0 to 1.
	Pace func() float64
	// GivesWay makes reads run in slices, between which requests go first. That needs real time.
	GivesWay bool
	// ClockFault says why the node's clock is in doubt; nil if it is not.
	ClockFault func() error
}

const (
	// budgetPerPermit is how much of a node's memory budget allows one read at a time. A read
	// usually takes about 6 MiB, and four times that for a segment that has grown to its limit.
	budgetPerPermit = 64 << 20
	// Reads also wait for disks and peers, so a node with few cores may run minPermits all the same.
	minPermits = 4
	// segmentsPerBudget makes segments smaller on nodes with less than 128 MiB.
	segmentsPerBudget = 64

	// permitTimeout is how long a request waits for a permit.
	permitTimeout = 20 * time.Second
	// readTime is when a read ends with what it has, as where most rows are deleted.
	readTime = time.Minute
	// maxPause limits the pause after a page.
	maxPause = 2 * time.Second
	// trivialBytes is the size below which a segment ends without a pause. Its time is spent
	// waiting for the network, and a cluster may have thousands of tables with no more.
	trivialBytes = 32 << 10
)

// Errors of Read, besides the coordinator's and protocol.ErrTableGone.
var (
	ErrBusy         = errors.New("this node is busy with other backup reads: retry, or use another node")
	ErrOtherCluster = errors.New("this node belongs to another cluster")
)

// RequestError is a request that no node can serve.
type RequestError struct {
	Field string
	Err   error
}

// Error describes the error for people.
func (e *RequestError) Error() string { return e.Field + ": " + e.Err.Error() }

// Reader reads segments. It is safe for concurrent use.
type Reader struct {
	// Permits has one or two for each read that runs, or whose segment is being sent.
	Permits *bounds.Bound

	env     Env
	size    int
	permits int
	// growingWeight is how many permits the read of a segment with earlier layers takes.
	growingWeight int64
	started       atomic.Bool // a read has begun since the last call of Active
}

// New returns a Reader for a node with a memory budget, in bytes.
func New(env Env, memoryBudget int64) *Reader {
	permits := permitsFor(memoryBudget, runtime.GOMAXPROCS(0))
	return &Reader{
		env:           env,
		size:          int(min(segment.DefaultSize, memoryBudget/segmentsPerBudget)),
		permits:       permits,
		growingWeight: growingWeightFor(memoryBudget, permits),
		Permits:       bounds.NewStrict("backup reads", int64(permits)),
	}
}

// permitsFor allows a read for each core, as far as the memory budget does.
func permitsFor(memoryBudget int64, cores int) int {
	byMemory := max(int(memoryBudget/budgetPerPermit), 1)
	return min(byMemory, max(cores, minPermits), protocol.MaxReads)
}

// growingWeightFor doubles the permits of a segment that may grow to its limit, where the memory
// budget would not hold such a segment for each permit.
func growingWeightFor(memoryBudget int64, permits int) int64 {
	if permits > 1 && memoryBudget/int64(permits) < 2*budgetPerPermit {
		return 2
	}
	return 1
}

// Active reports whether any read has run since the previous call.
func (r *Reader) Active() bool { return r.started.Swap(false) || r.Permits.Load().Used > 0 }

// Read reads the first segment of a span and passes it to send, which runs under the read's permit.
func (r *Reader) Read(ctx context.Context, q *protocol.Request, send func(*protocol.Response)) error {
	level, err := check(q)
	if err != nil {
		return err
	}
	lease := bounds.NewLease("")
	defer lease.Close()
	weight := int64(1)
	if len(q.Previous) > 0 {
		weight = r.growingWeight
	}
	if r.Permits.TakeBy(ctx, lease, weight, time.Now().Add(permitTimeout)) != nil {
		return cmp.Or(ctx.Err(), ErrBusy)
	}
	r.started.Store(true)
	response, err := r.read(ctx, q, level)
	if errors.As(err, new(*quorum.UnknownTableError)) {
		return protocol.ErrTableGone
	}
	if err != nil {
		return err
	}
	response.Reads = r.permits / int(weight)
	send(response)
	return nil
}

func check(q *protocol.Request) (quorum.Level, error) {
	if err := q.Span.Check(); err != nil {
		return 0, &RequestError{Field: "after, until", Err: err}
	}
	if err := segment.CheckLayers(q.Previous); err != nil {
		return 0, &RequestError{Field: "previous", Err: err}
	}
	if q.Level == "" {
		return quorum.EachQuorum, nil
	}
	return quorum.ParseLevel(q.Level)
}

func (r *Reader) read(ctx context.Context, q *protocol.Request, level quorum.Level) (*protocol.Response, error) {
	table, err := r.table(ctx, q)
	if err != nil {
		return nil, err
	}
	unchanged, changed := r.compareSums(ctx, q, table, level)
	response, err := r.scan(ctx, q, table, level, unchanged)
	if errors.Is(err, errRowsNeeded) {
		response, err = r.scan(ctx, q, table, level, nil)
	}
	if err != nil {
		return nil, err
	}
	response.Changed = changed
	return response, nil
}

// errRowsNeeded says that rows of skipped windows have to be stored again, with others that have changed.
var errRowsNeeded = errors.New("the rows of skipped windows are needed")

// scan reads a segment without the rows of some windows.
func (r *Reader) scan(ctx context.Context, q *protocol.Request, table *schema.TableView, level quorum.Level, skipped []uint32) (*protocol.Response, error) {
	size := wire.AtMost(q.Size, r.size)
	builder := segment.NewBuilder(segment.Options{
		Table: table.ID, Size: size, Previous: q.Previous, Started: q.Started,
		Shape: &table.Shape, Span: q.Span, Dropped: len(table.Dropped), Skipped: skipped, Cut: q.CutLayers,
		Worker: r.newWorker(),
	})
	defer builder.Release()
	w := newWalk(q.Span, builder)
	w.next.Table = table
	w.next.MaxBytes = min(w.next.MaxBytes, max(size/4, 1))
	w.next.Options.Level = level
	w.next.SkipRepair = true
	w.next.SkipWindows = skipped

	deadline := time.Now().Add(readTime)
	began := time.Now() // of the work since the last pause
	for {
		// A clock that is ahead would hide rows that have not expired.
		if err := r.env.ClockFault(); err != nil && (level == quorum.EachQuorum || level == quorum.All) {
			return nil, fmt.Errorf("this node cannot tell which rows have expired: %w", err)
		}
		page, err := r.env.Scan(ctx, &w.next)
		if err != nil {
			return nil, err
		}
		if more := w.take(page); !more || builder.Full() || !time.Now().Before(deadline) {
			break
		}
		if err := r.pause(ctx, began); err != nil {
			return nil, err
		}
		began = time.Now()
	}

	// A column may have been added since the read began. The newest definition knows all of them.
	table = r.env.View().Table(table.ID)
	if table == nil {
		return nil, protocol.ErrTableGone
	}
	parts, end := builder.Finish(w.reached)
	if !builder.Whole(parts, end) {
		return nil, cmp.Or(r.pause(ctx, began), errRowsNeeded)
	}
	response, err := protocol.NewResponse(table.Table, parts, end)
	if err != nil || builder.Size() < trivialBytes {
		return response, err
	}
	return response, r.pause(ctx, began)
}

func (r *Reader) newWorker() *elastic.Worker {
	if !r.env.GivesWay {
		return nil
	}
	return elastic.NewWorker(nil)
}

// table finds the request's table, in a catalog that is no older than the client's.
func (r *Reader) table(ctx context.Context, q *protocol.Request) (*schema.TableView, error) {
	view := r.env.View()
	switch {
	case view == nil:
		return nil, coordinator.ErrNoCatalog
	case view.Cluster != q.Cluster:
		return nil, ErrOtherCluster
	case view.Version.Number < q.Catalog:
		err := r.env.Refresh(ctx)
		view = r.env.View()
		if view.Version.Number < q.Catalog {
			return nil, errors.Join(fmt.Errorf("this node does not have catalog version %d yet", q.Catalog), err)
		}
	}
	table := view.Table(q.Table)
	if table == nil || table.Offline != nil {
		return nil, protocol.ErrTableGone
	}
	return table, nil
}

// pause waits after work that began at some time, so that work has the pace's share of the time.
func (r *Reader) pause(ctx context.Context, began time.Time) error {
	wait := pauseAfter(time.Since(began), r.env.Pace())
	if wait == 0 {
		return nil
	}
	return conc.Sleep(ctx, wait)
}

func pauseAfter(work time.Duration, pace float64) time.Duration {
	if pace <= 0 {
		return maxPause
	}
	return min(maxPause, time.Duration(float64(work)*(1/pace-1)))
}
