package client

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/event"
)

const (
	// lanePermits is how many requests of one kind and level are in flight before further calls wait,
	// and share the next one. A request costs the nodes as much as about ten of its items. With more
	// permits, a few dozen callers would spread over so many requests that sharing saved little.
	lanePermits = 1
	// permitTimeout is how long a request keeps its permit, and so the longest wait for one. Without it,
	// a node that hangs or is far away would hold up all calls.
	permitTimeout = 20 * time.Millisecond

	// A full batch is sent without a permit, so no more than one batch of a level ever waits.
	//
	// An event costs the nodes far less if its request has about a hundred of its stream. A node groups
	// 1 MiB of a body by stream, which is also the most that nginx accepts by default. It ends a request
	// after 10,000 invalid lines in a row.
	batchEvents = 8192
	batchBytes  = 1 << 20
	// mergedReadsBytes limits the names of the reads that share a request.
	mergedReadsBytes = 64 << 10
)

// batcher decides which appends, reads, or writes of values share a request. It never waits for a batch to fill:
// calls wait only while the permit of their level is taken.
type batcher struct {
	// send writes a batch and completes it. It is called on a goroutine of its own, which ends
	// with the request, or when the last caller has left.
	send    func(*batch)
	members int // the most calls of a batch
	bytes   int // the most bytes of their lines

	mu    sync.Mutex       // guards lanes, what they hold, and batch.callers
	lanes map[string]*lane // by consistency level; only those whose permit is in use
}

// lane is the calls of one consistency level.
type lane struct {
	level   string
	permits int    // in use
	open    *batch // waits for the permit; nil unless that is in use
}

// batch is calls that share a request. Its members do not change once it is no longer open.
type batch struct {
	lane    *lane
	members []*member
	rows    map[rowName]struct{}
	bytes   int

	// ctx has no caller's values or deadline, since they are not the others'.
	ctx     context.Context
	cancel  context.CancelCauseFunc
	callers int // that still wait

	done      chan struct{} // closed when timestamp and the members' results are set
	timestamp string        // of the request; empty if the node chose it
}

// rowName identifies an event by its stream and id, or a value by its bucket and key.
type rowName struct {
	partition string
	id        event.ID
	key       string
}

// member is one call that may join a batch.
type member struct {
	ctx    context.Context
	name   rowName
	line   []byte     // of NDJSON, or the item of a read or a write
	read   *pointRead // nil in a write
	result result
}

// join returns either a permit, with which the caller sends its own request and which it then
// releases, or the batch that it has joined.
func (q *batcher) join(level string, m *member) (release func(), joined *batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lanes[level]
	if l == nil {
		l = &lane{level: level}
		q.lanes[level] = l
	}
	if l.permits < lanePermits {
		l.permits++
		return q.lease(l), nil
	}
	if l.open != nil && !l.open.fits(m, q.members, q.bytes) {
		go q.send(l.open)
		l.open = nil
	}
	if l.open == nil {
		l.open = newBatch(l)
	}
	l.open.add(m)
	return nil, l.open
}

// lease returns the function that releases a permit, unless permitTimeout has done so.
func (q *batcher) lease(l *lane) (release func()) {
	expiry := time.AfterFunc(permitTimeout, func() { q.release(l) })
	return func() {
		if expiry.Stop() {
			q.release(l)
		}
	}
}

// release passes a permit on to the open batch, or frees it.
func (q *batcher) release(l *lane) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if b := l.open; b != nil {
		l.open = nil
		release := q.lease(l)
		go func() {
			defer release()
			q.send(b)
			// The batch's callers can run now, and many of them call again at once. If they run first, they
			// join the next batch. Otherwise they would miss it, or the first of them would be sent alone.
			runtime.Gosched()
		}()
		return
	}
	l.permits--
	if l.permits == 0 {
		delete(q.lanes, l.level)
	}
}

// leave is for a caller that stops waiting. The last one to leave cancels the request, with its own
// reason: a node that has outlasted a deadline is avoided, as after a request of the caller's own.
func (q *batcher) leave(b *batch, reason error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b.callers--
	if b.callers > 0 {
		return
	}
	b.cancel(reason)
	if b.lane.open == b {
		b.lane.open = nil
	}
}

func newBatch(l *lane) *batch {
	b := &batch{lane: l, rows: map[rowName]struct{}{}, done: make(chan struct{})}
	b.ctx, b.cancel = context.WithCancelCause(context.Background())
	return b
}

// fits reports whether m may join. Two writes of one row may not share a request: they would have
// one timestamp, and a stored event could get the type of one and the data of the other.
func (b *batch) fits(m *member, members, bytes int) bool {
	_, repeated := b.rows[m.name]
	return !repeated && len(b.members) < members && b.bytes+len(m.line) <= bytes
}

func (b *batch) add(m *member) {
	b.members = append(b.members, m)
	if m.read == nil {
		b.rows[m.name] = struct{}{}
	}
	b.bytes += len(m.line)
	b.callers++
}
