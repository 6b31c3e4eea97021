package ingest

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// batch is some lines that are written together. While it is open it belongs to
// read, then to its commit, and from done on to answerAll.
type batch struct {
	write   *coordinator.Write // nil: no line of it has a row
	lines   []line
	bytes   int
	held    int64 // of memory, for a long line
	err     error // of all lines that have none of their own
	outcome *coordinator.Result
	done    chan struct{} // one token: it is written
	written bool          // the token was received

	streams  streamSet // of its lines, until it grows
	reserved int64     // of Ingester.growing
	grown    bool
	factor   int // how many times as large it may become, once it has grown
}

// line is what became of a line of the body.
type line struct {
	number int
	row    int // in the batch's write, or noRow
	id     event.ID
	made   bool // id is there
	notes  rows.Notes
	err    error // why it has no row, unless the batch has an error
	why    error // it is no event, and a refusal that says so is held back (shipment.go)
	cut    bool  // that refusal has only the beginning of the line

	isRefusal      bool // its row is the refusal of an earlier line with this number
	inRepeatedHour bool // its time is
}

const noRow = -1

// openBatch waits for a place in the pipeline and opens a batch.
func (b *bulk) openBatch() error {
	if err := b.trouble.wait(b); err != nil {
		return err
	}
	select {
	case b.pipeline <- struct{}{}:
	default:
		// Batches are on their way, or the client does not take their answers.
		b.request.Holder.Wait()
		select {
		case b.pipeline <- struct{}{}:
		case <-b.reading.Done():
		}
		if err := b.request.Holder.Work(); err != nil {
			return err
		}
		if b.reading.Err() != nil {
			return context.Cause(b.reading)
		}
	}
	reserved := b.reserveAhead() // first, so that no holder of a slot waits for a reservation
	if err := b.g.slots.Take(b.reading, b.request.Holder, 1); err != nil {
		b.g.growing.Give(b.request.Holder, reserved)
		return err
	}
	x, ok := b.g.batches.Get().(*batch)
	if !ok {
		x = &batch{done: make(chan struct{}, 1)}
	}
	x.reserved = reserved
	b.growth.expected = false
	b.open, b.opened = x, time.Now()
	// After a wait, only the first line keeps the time from before it.
	b.nowHolds = b.nowHolds && b.opened.Sub(b.ticked) <= b.g.cfg.Linger
	return nil
}

// restrict decides whether the current event may replace a stored one. If not, the event needs a fresh timestamp,
// because the earliest version wins. A sender that never pauses could otherwise keep a batch open, and add a
// version that precedes an event which was stored meanwhile. A line that had arrived before the batch began cannot.
func (b *bulk) restrict(stream []byte) {
	b.maker.Restricted = rows.ChoosesID(&b.event) && b.request.Restricted(stream)
	if b.maker.Restricted && b.arrived.Sub(b.opened) > b.g.cfg.Linger {
		b.send()
	}
}

// send passes the open batch on, if there is one. It does not wait: the queue has
// room for the whole pipeline.
func (b *bulk) send() {
	if b.open == nil {
		return
	}
	b.startAnswering()
	x := b.enqueueOpen()
	if x == nil {
		return
	}
	// The next batch then begins with a later ingest time, also if the client's session is ahead.
	b.request.Options.Session = x.write.Place()
	earlier, own := b.sequence.next()
	b.commits.Go(func() { own <- b.commit(x, earlier) })
}

// enqueueOpen ends the open batch, and returns it if it needs a commit.
func (b *bulk) enqueueOpen() *batch {
	x := b.open
	if x == nil {
		return nil
	}
	b.open = nil
	b.nowHolds = false
	b.trimReservation(x)
	b.g.metrics.batches.Observe(float64(len(x.lines)))
	if x.write == nil {
		x.done <- struct{}{}
		b.queue <- x
		return nil
	}
	if b.request.Usage != nil {
		b.request.Usage.Charge(x.write.Rows(), x.write.Bytes())
	}
	_ = b.request.Holder.Work() // it is at work already
	b.queue <- x
	return x
}

// The pauses of a request that is not read on for lack of room.
const (
	pauseMin = 10 * time.Millisecond
	pauseMax = time.Second
)

// commit writes a batch after an earlier one, and returns its final ingest time. While it waits for room
// the body is not read on.
func (b *bulk) commit(x *batch, earlier turn) hlc.Timestamp {
	defer func() { x.done <- struct{}{} }()
	defer b.request.Holder.Wait()
	first := x.write.Place()
	x.err = b.g.env.Panics.Do(panics.Ingest, func() (err error) {
		b.sequence.await(x.write, earlier)
		x.outcome, err = rows.Commit(b.ctx, b.g.env.Coordinator, x.write, b.request.Options.Timeout, b.g.metrics.pauses.Inc)
		return err
	})
	b.sequence.note(x.write, first)
	return x.write.Place()
}

// abandonOpen fails the open batch, whose write may have half a row.
func (b *bulk) abandonOpen(why error) {
	x := b.open
	switch {
	case x == nil:
	case len(x.lines) == 0:
		b.open = nil
		b.release(x)
	default:
		x.write = nil // it is left to the garbage collector
		x.err = why
	}
}

// releaseWritten releases a batch that was sent, once its commit has no more use for it.
func (b *bulk) releaseWritten(x *batch) {
	if !x.written {
		<-x.done
	}
	b.release(x)
}

// release gives back a batch that was answered, and its place.
func (b *bulk) release(x *batch) {
	if x.write != nil {
		x.write.Release()
	}
	if x.held > 0 {
		b.g.env.Memory.Give(b.request.Holder, x.held)
	}
	b.g.growing.Give(b.request.Holder, x.reserved)
	clear(x.lines)
	*x = batch{lines: b.g.lines.Trim(x.lines), done: x.done}
	b.g.batches.Put(x)
	b.g.slots.Give(b.request.Holder, 1)
	<-b.pipeline
}

// fate is what became of a line.
func (x *batch) fate(l *line) (result *coordinator.GroupResult, err error) {
	switch {
	case l.err != nil:
		return nil, l.err
	case x.err != nil:
		return nil, x.err
	case l.row == noRow: // it is refused
		return nil, nil
	}
	result = x.outcome.Row(l.row)
	return result, result.Err
}

// trouble keeps a request from being read on while replicas have no room or this
// node serves no writes, and ends one that gets nowhere.
type trouble struct {
	until  atomic.Int64 // Unix nanoseconds
	pauses int          // since the last success
	inARow int          // batches that failed
	giveUp chan error   // one, the last failure, when there were too many
}

// note hears how a batch ended. patience is how many batches in a row may fail; 0
// is any number.
func (t *trouble) note(m *metrics, err error, patience int) {
	if err == nil {
		t.pauses, t.inARow = 0, 0
		return
	}
	p := problem.Of(err)
	if !problem.Retriable(&p) {
		return
	}
	t.inARow++
	if patience > 0 && t.inARow >= patience {
		select {
		case t.giveUp <- err:
		default: // an earlier batch has given up already
		}
		return
	}
	if p.RetryAfter == 0 {
		return // it is not for lack of room
	}
	t.until.Store(time.Now().Add(conc.Backoff(10*pauseMin, pauseMax, t.pauses)).UnixNano())
	t.pauses++
	m.pauses.Inc()
}

// wait returns when the body may be read on; the error is why it may not.
func (t *trouble) wait(b *bulk) error {
	select {
	case err := <-t.giveUp:
		return err
	default:
	}
	until := t.until.Load()
	if until == 0 {
		return nil
	}
	pause := time.Until(time.Unix(0, until))
	if pause > 0 && conc.Sleep(b.reading, pause) != nil {
		return context.Cause(b.reading)
	}
	return nil
}
