package query

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/query/recheck"
)

// Storage has events by stream, and a page has them by time. So the scan for one page passes all streams,
// and a scan for each page would make a long read quadratic. A node therefore keeps track of the paged
// reads that it serves. From their third page on, a scan also sorts the matches of many further pages
// into a batch, from which those pages then come (ADR 105).
//
// A batch only saves work. Any node can continue at any Position without one, and does so if an event of the
// batch may have been deleted, or if a tail needs the batch's space.
const (
	// batchGrowth is how many times as much as a read has had so far its next batch may have.
	batchGrowth = 32
	// batchLife is how long a batch serves pages, and so for how long they can lack new events. An idle read is forgotten after it.
	batchLife = time.Minute
	// A batch is planned for at most this share of the unused space. A dense time can make it several times as large.
	batchesInSpace = 8
	batchBytesMax  = 512 << 20
	// batchPagesMin is the smallest batch that is worth its file.
	batchPagesMin = 3
	readsMax      = 256
)

// ReadAhead has the paged reads that a node is serving. It is safe for concurrent use.
type ReadAhead struct {
	space    *extsort.Space
	physical func() time.Time
	logger   *slog.Logger

	mu    sync.Mutex // guards reads
	reads map[readKey]*pagedRead
}

// NewReadAhead returns a ReadAhead that keeps its batches in a space. physical is the node's wall clock.
func NewReadAhead(space *extsort.Space, physical func() time.Time, logger *slog.Logger) *ReadAhead {
	return &ReadAhead{space: space, physical: physical, logger: logger, reads: map[readKey]*pagedRead{}}
}

// readKey names a read. A client can send any id, so the key also has all that decides the matches.
type readKey struct {
	id      uint64
	request string
}

// pagedRead is a read between two pages. While a page is made, it belongs to that request alone.
type pagedRead struct {
	key   readKey
	began time.Time
	idle  *time.Timer // forgets the read

	served    int64 // bytes of the pages so far
	pageBytes int64 // of the last page
	// affordable, unless it is 0, is the largest batch that is likely to be scanned in time, and to be
	// served before a delete outdates it.
	affordable int64
	batch      *batch // nil: there is none
}

func (q *LogsRequest) readKey() readKey {
	id := q.After.Read
	for id == 0 {
		id = rand.Uint64()
	}
	request := fmt.Sprintf("%d %d %d %d %t %t %q %#v", q.Table.ID, q.Level, q.From, q.To, q.Backward, q.Expiries, q.Program.Encode(), q.Readable)
	return readKey{id: id, request: request}
}

// take returns the read of a later page, or a new read if this node does not know it.
func (a *ReadAhead) take(q *LogsRequest) *pagedRead {
	key := q.readKey()
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.reads[key]
	if r == nil {
		return &pagedRead{key: key, began: time.Now()}
	}
	r.idle.Stop()
	delete(a.reads, key)
	return r
}

// keep holds a read for its next page, unless there are too many.
func (a *ReadAhead) keep(r pagedRead) (kept bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.reads) >= readsMax || a.reads[r.key] != nil { // a repeated request has been faster
		return false
	}
	a.reads[r.key] = &r
	r.idle = time.AfterFunc(batchLife, func() {
		if a.remove(&r) {
			r.dropBatch()
		}
	})
	return true
}

// remove reports false if a request has taken the read.
func (a *ReadAhead) remove(r *pagedRead) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.reads[r.key] != r {
		return false
	}
	delete(a.reads, r.key)
	return true
}

// finish keeps a read whose page has a successor, and names the read in that position. page is nil after an error.
func (a *ReadAhead) finish(r *pagedRead, page *Page) {
	if page == nil || page.Next == nil {
		r.dropBatch()
		return
	}
	page.Next.Read = r.key.id
	r.pageBytes = 0
	for i := range page.Events {
		e := &page.Events[i]
		r.pageBytes += int64(len(e.ID) + len(e.Stream) + len(e.Type) + len(e.Data))
	}
	r.served += r.pageBytes
	if !a.keep(*r) {
		r.dropBatch()
	}
}

func (r *pagedRead) dropBatch() {
	if r.batch != nil {
		r.batch.sorter.Close()
		r.batch = nil
	}
}

// batchBytes returns the size for the next batch, given the unused space; 0: the page is read alone.
func (r *pagedRead) batchBytes(unused int64, now time.Time) int64 {
	// A slow reader gets only what it will read within the batch's life.
	growth := min(batchGrowth, float64(batchLife)/float64(max(now.Sub(r.began), 1)))
	size := min(int64(growth*float64(r.served)), unused/batchesInSpace, batchBytesMax)
	if r.affordable > 0 {
		size = min(size, r.affordable)
	}
	if size < batchPagesMin*r.pageBytes {
		return 0
	}
	return size
}

// laterPage returns the matches of a page after the first, and whether more follow.
func (e *Engine) laterPage(ctx context.Context, q *LogsRequest, read *pagedRead) (matches []round.Event, more bool, err error) {
	e.dropOutdatedBatch(ctx, q, read)
	if read.batch != nil {
		matches, more, err := read.batch.page(q, e.ReadAhead.physical())
		if failed, ok := errors.AsType[*fileError](err); ok {
			e.ReadAhead.report(failed.error)
		} else if !errors.Is(err, errNotInBatch) {
			return matches, more, err
		}
		read.dropBatch()
	}
	size := read.batchBytes(e.ReadAhead.space.Unused(), time.Now())
	read.affordable = min(2*read.affordable, batchBytesMax) // until the scan finds otherwise
	if size == 0 {
		return e.scanPage(ctx, q)
	}
	return e.scanBatch(ctx, q, read, size)
}

func (e *Engine) checker() recheck.Checker {
	return recheck.Checker{Source: e.Coordinator, View: e.View}
}

// dropOutdatedBatch drops a read's batch unless replicas at the request's level confirm it.
func (e *Engine) dropOutdatedBatch(ctx context.Context, q *LogsRequest, read *pagedRead) {
	if read.batch == nil {
		return
	}
	streams := round.Select(q.Program, q.Readable)
	answer := e.checker().Ask(ctx, recheck.Scope{Level: q.Level, Ranges: streams.Ranges(), Prefix: streams.CommonPrefix()})
	if !answer.Outdates(read.batch.origin) {
		return
	}
	// The next batch may be outdated as soon. So under frequent deletes, most pages are read alone.
	read.affordable = max(read.served-read.batch.servedBefore, read.pageBytes)
	read.dropBatch()
}

// report logs the failure of a batch, unless that is nil or no fault.
func (a *ReadAhead) report(err error) {
	if err != nil && !errors.Is(err, extsort.ErrWiped) && !errors.Is(err, extsort.ErrNoSpace) {
		a.logger.Warn("query: cannot use a temporary file, so long reads cost more", "error", err)
	}
}
