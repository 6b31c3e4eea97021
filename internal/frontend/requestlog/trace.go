package requestlog

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Trace is the context of one request, and its coordinator.Tracer. It keeps the receipt of the longest
// wait for replicas, and the first failure. Frontends embed it in what they allocate for a request.
//
// Begin, Long and Stream must precede the request's reads and writes.
type Trace struct {
	context.Context
	log    *Log
	long   bool
	stream *Request // nil unless the body is a stream

	mu      sync.Mutex // guards the fields below
	began   time.Time  // of the request, or of the part of its stream since its last line
	slowest *quorum.Receipt
	failure error
	flusher *time.Timer // runs while a stream has a line that is not due yet
}

// Begin makes the trace a child of a context.
func (t *Trace) Begin(ctx context.Context, log *Log, began time.Time) {
	t.Context, t.log, t.began = ctx, log, began
}

// Long says that the request is long by nature, like a tail or a query, and so is never slow.
func (t *Trace) Long() { t.long = true }

// streamInterval is the least time between two lines of one stream.
const streamInterval = time.Minute

// Stream says that the request's body may last for days. The request is then slow only if one of its
// writes is, and its line waits for streamInterval at most.
func (t *Trace) Stream(r Request) { t.stream = &r }

// Value implements context.Context.
func (t *Trace) Value(key any) any {
	if key == (coordinator.TracerKey{}) {
		return t
	}
	return t.Context.Value(key)
}

// notableShare is the part of the threshold from which a wait is noted: a few such waits make a request slow.
const notableShare = 4

// Wants implements coordinator.Tracer.
func (t *Trace) Wants(start time.Time, took time.Duration) bool {
	switch {
	case t.long:
		return false
	case t.stream != nil:
		return t.log.isSlow(took)
	}
	// Only a stream changes began, so it needs no lock here.
	return t.log.isSlow(notableShare*took) || t.log.isSlow(start.Sub(t.began)+took)
}

// Note implements coordinator.Tracer.
func (t *Trace) Note(r *quorum.Receipt) {
	t.mu.Lock()
	if t.slowest == nil || r.Latency >= t.slowest.Latency {
		t.slowest = r
	}
	t.mu.Unlock()
	t.flushStream()
}

// NoteFailure implements coordinator.Tracer.
func (t *Trace) NoteFailure(err error) {
	if !t.IsShortfall(err) {
		return
	}
	t.mu.Lock()
	if t.failure == nil {
		t.failure = err
	}
	t.mu.Unlock()
	t.flushStream()
}

// IsShortfall reports whether too few replicas have served the request. The wait for them also ends as
// a timeout when the client leaves, which says nothing about them.
func (t *Trace) IsShortfall(err error) bool {
	return err != nil && quorum.Shortfall(err) != "" && !errors.Is(t.Err(), context.Canceled)
}

// Failure returns the first shortfall of any read or write. It may concern one item of the request, or
// a lookup that the request can do without.
func (t *Trace) Failure() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// flushStream writes the line of a stream whose present part has lasted for a while, and else sets a timer
// for that: the stream may be healthy or idle from now on.
func (t *Trace) flushStream() {
	if t.stream == nil {
		return
	}
	slowest, failure := t.takeDueLine()
	if slowest != nil || failure != nil {
		t.writeLine(*t.stream, 0, slowest, failure)
	}
}

// takeDueLine returns nothing while a stream has no line, or its line is not due.
func (t *Trace) takeDueLine() (slowest *quorum.Receipt, failure error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.slowest == nil && t.failure == nil {
		return nil, nil
	}
	wait := streamInterval - time.Since(t.began)
	switch {
	case wait <= 0:
		slowest, failure = t.slowest, t.failure
		t.beginPart()
	case t.flusher == nil:
		t.flusher = time.AfterFunc(wait, t.flushStream)
	}
	return slowest, failure
}

// beginPart forgets what a stream's line is about to say. t.mu is held.
func (t *Trace) beginPart() {
	if t.flusher != nil {
		t.flusher.Stop()
	}
	t.began, t.slowest, t.failure, t.flusher = time.Now(), nil, nil, nil
}

// IsSlow reports whether a request that has taken so long gets a line.
func (t *Trace) IsSlow(took time.Duration) bool {
	if t.stream == nil {
		return !t.long && t.log.isSlow(took)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slowest != nil
}

// Write logs a request that is slow, or has a failure which is a shortfall. Requests that have shared
// a write may share its trace.
func (t *Trace) Write(r Request, took time.Duration, failure error) {
	slowest := t.takeSlowest()
	if t.stream != nil && slowest == nil && failure == nil {
		return // the timer has just written the line
	}
	t.writeLine(r, took, slowest, failure)
}

// takeSlowest also begins the next part of a stream.
func (t *Trace) takeSlowest() *quorum.Receipt {
	t.mu.Lock()
	defer t.mu.Unlock()
	slowest := t.slowest
	if t.stream != nil {
		t.beginPart()
	}
	return slowest
}

func (t *Trace) writeLine(r Request, took time.Duration, slowest *quorum.Receipt, failure error) {
	if t.log == nil {
		return
	}
	x := line{Request: r, took: took, receipt: slowest}
	if failure != nil {
		x.shortfall, x.receipt = quorum.Shortfall(failure), quorum.ReceiptOf(failure)
	}
	if serial, ok := errors.AsType[*coordinator.SerialError](failure); ok {
		x.contended = serial.Contended
	}
	if t.stream != nil && x.receipt != nil {
		x.took = x.receipt.Latency
	}
	t.log.write(x)
}
