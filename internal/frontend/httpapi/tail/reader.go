package tail

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// DefaultLevel is the lowest level whose watermarks cover the quorum writes of every datacenter.
const DefaultLevel = quorum.EachQuorum

// Request is what a client wants to follow.
type Request struct {
	Stream []byte // nil: many
	Prefix string // that streams' names begin with
	Type   string // of events; empty: all
	Tenant string // if set, the pushed streams of other tenants are left out
	Part   cursor.Part
	After  []cursor.Cursor
	Level  quorum.Level
	// ByTime makes a backlog come by id, and sorts the events between two watermarks by id.
	ByTime bool
	// Batch is the most events between two watermarks; 0: no limit. With a limit, a watermark also
	// follows each page that had events.
	Batch int
	// Wait makes a response that ends with its first watermark: when events have come, or when so
	// much time has passed. 0: the response has no end.
	Wait   time.Duration
	SSE    bool
	Holder *bounds.Holder
	// Record, if set, is told of the pages of events that the client gets. A Query has Spent instead.
	Record func(pages, events, bytes int)
	// Warning is sent with the first watermark.
	Warning string
	// Query, if set, takes the place of Stream, Prefix, Type and Tenant.
	Query *Query
	// Settled takes the place of After: the tail begins at the time of the request, and with a
	// watermark. A read after that watermark finds every event that the tail leaves out.
	Settled bool
}

// Now is where those begin who want what comes from now on. Events of the last moment may come
// too: clocks differ, and none that is written from now on may be missed.
// The result is negative while Source.Clock is 0: see ErrNoTime.
func (t *Tailer) Now() hlc.Timestamp { return t.env.Source.Clock() - micros(time.Second) }

// Serve answers a reader. An error means that nothing was answered, or that the answer broke off.
func (t *Tailer) Serve(w Answer, r *http.Request, q *Request) error {
	ctx := r.Context()
	var m *matcher
	if q.Query != nil {
		if err := t.queryReaders.Take(ctx, q.Holder, 1); err != nil {
			return err
		}
		m = t.newMatcher(ctx, q.Query)
		defer m.close()
		q = m.narrowed(*q)
	}
	ranges := q.Part.Ranges()
	if q.Stream != nil {
		ranges = token.Set{}
		ranges.Add(token.Of(rows.StreamPartition(q.Stream)).Range())
	}
	after := q.After
	if q.Settled {
		at, err := t.settle(ctx, ranges, q.Level)
		if err != nil {
			return err
		}
		after = []cursor.Cursor{cursor.Begin(at, q.Part)}
	}
	source := t.env.View().EventSource()
	var from []cursor.Cursor
	for i := range after {
		from = append(from, after[i].Follow(source))
	}
	c, err := cursor.Continue(q.Part, ranges, from)
	if err != nil {
		return problem.BadInput("after", err.Error())
	}
	if err := t.readers.Take(ctx, q.Holder, 1); err != nil {
		return err
	}
	d := t.newReader(w, q, ranges, c.Ordered(q.ByTime), m)
	d.epoch = epochOf(source)
	return d.run(ctx)
}

// reader follows events for one client. It gets them in pages from two sources: from its follower's
// log while it keeps up (reader_shared.go), and else from the replicas (reader_alone.go, reader_sorted.go).
//
// The reader's one invariant is that, between two pages, the cursor says exactly which events were
// sent. So a watermark may come at any time, and the reader may change sources at any time.
//
// Events come in slices of ingest time, and within a slice in an order (order.go). In the middle of a slice,
// the cursor has the slice's end and the key of the last event sent (a cursor.Half). When a slice of the log
// begins, each token range of the reader is in one of these states:
//
//	state     its cursor is                     | the reader
//	--------------------------------------------+-----------------------------------------------------
//	in step   within the slice, with no Half    | sends the log's events that lie after the cursor
//	ahead     at or beyond the slice's end      | passes over the slice
//	behind    before the slice                  | first reads alone up to the slice's beginning
//	halfway   in the middle of another slice    | first reads the rest of that slice alone
//	stalled   behind or halfway, and too few of | leaves the range out, and names the missing nodes in
//	          its replicas respond              | its watermarks
//
// The rules, and what breaks without each:
//
//  1. A range uses a slice only if it has all earlier events (usable). Otherwise its cursor would jump
//     over the gap, and those events would never be sent.
//  2. A range finishes its slice before it begins another, because only a page with the same end can
//     continue from a Half. With another end, keys up to the Half's would be complete to one time,
//     later keys to a second, and the rest to a third, which no cursor can say.
//  3. A reader that has fallen off the log keeps its Half, and continues alone from that key. Beginning
//     the slice again would repeat events that lie before a watermark.
//  4. The cursor moves with each step of a page, before the watermark of that step (deliver). Otherwise
//     a client that resumes from that watermark would get the step's events twice.
//  5. A Half has the key of an event that was sent, and not the page's last key. That key may name a
//     stream which the client may not read.
//  6. A watermark follows each sorted page. Only within a page is a stream sorted by id (arrange).
//  7. A reader moves its ranges together (breaksOrder), and one by time even waits for those that stall.
//     Otherwise their events would come after later ones.
type reader struct {
	t       *Tailer
	q       *Request
	ranges  token.Set
	cursor  cursor.Cursor
	epoch   epoch // of the cursor
	out     output
	started time.Time
	marks   time.Duration // between periodic watermarks

	tenantPrefix string

	matcher   *matcher // nil: the request has no query
	lastMatch []byte   // the key of the last event sent
	hidden    hiddenKeys

	// resumedAt is the latest position of any range when the reader began its sorted slice. It has sent
	// the lines after that, and so passes over a second write of their events.
	resumedAt hlc.Timestamp

	closed   hlc.Timestamp // the latest mark of any page
	standing standing      // for the next watermark
	unmarked bool          // events were sent since the last watermark
	warned   bool          // a watermark has had the request's warning
	done     bool          // the response has Wait, and has had its watermark
	picked   []int         // the lines of a page that are sent; reused

	heard    time.Time // when the log last had a batch, or checkSilence asked
	bookmark bookmark
	answer   recheck.Answer // the last one about the log's batches
	shared   sharedState
	alone    aloneState
}

func (t *Tailer) newReader(w Answer, q *Request, ranges token.Set, c cursor.Cursor, m *matcher) *reader {
	now := time.Now()
	d := &reader{
		t: t, q: q, ranges: ranges, cursor: c, started: now, heard: now, marks: t.cfg.Marks, matcher: m,
		out:   output{w: w, sse: q.SSE, record: q.Record, marked: now},
		alone: aloneState{pageRows: firstPageRows(q.Batch)},

		tenantPrefix: labelset.Prefix(q.Tenant),
	}
	if m != nil && m.Sink != nil {
		d.out.sink, d.marks = m.Sink, t.cfg.Every
	}
	return d
}

// near is how far behind a reader may be to begin with what its follower has. It is less than
// recent, since followers take a moment to begin.
const near = recent - 500*time.Millisecond

// run catches up alone, and then follows the log until the response ends with a watermark.
func (d *reader) run(ctx context.Context) error {
	if d.q.Settled {
		d.closed = d.cursor.Low()
		if err := d.mark(ctx); err != nil || d.done {
			return err
		}
	}
	begin := d.t.env.Source.Clock() - micros(near)
	if err := d.catchUp(ctx, d.ranges, begin, 0); err != nil || d.done {
		return err
	}
	f, err := d.t.join(d.q.Level, d.ranges, &d.bookmark)
	if err != nil && d.out.begun { // the node stops, and it is too late for a status that says so
		return d.mark(ctx)
	}
	if err != nil {
		return err
	}
	defer f.leave(d.ranges, &d.bookmark)
	if d.q.Wait == 0 && !d.out.begun { // a client that loses the connection now needs a cursor
		if err := d.mark(ctx); err != nil {
			return err
		}
	}
	for {
		ended, err := d.follow(ctx, f)
		if err != nil || d.done {
			return err
		}
		if ended {
			return d.mark(ctx)
		}
	}
}

// follow takes the log's next batch, or waits for it. It reports whether the response must end,
// because the node stops or Wait has passed.
func (d *reader) follow(ctx context.Context, f *follower) (ended bool, err error) {
	b, news := f.next(&d.bookmark, d.shared.next)
	d.standing = f.missing()
	if b != nil {
		d.heard = time.Now()
		if err := d.take(ctx, b); err != nil {
			return false, err
		}
		return d.t.stopping.Err() != nil, ctx.Err()
	}
	if err := d.endPage(ctx, false); err != nil {
		return false, err
	}
	pause := d.marks - time.Since(d.out.marked)
	if d.q.Wait > 0 {
		pause = d.q.Wait - time.Since(d.started)
		if pause <= 0 {
			return true, nil
		}
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-news:
	case <-timer.C:
		return false, d.checkSilence(ctx)
	case <-f.failed:
		return false, f.failure
	case <-d.t.stopping.Done():
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
	return false, nil
}

func (d *reader) wants(l *line) bool {
	switch {
	case d.matcher != nil:
		return d.matcher.mayMatch(l.stream)
	case d.q.Type != "" && l.kind != d.q.Type:
		return false
	case d.q.Tenant != "" && labelset.IsForeign(d.tenantPrefix, l.stream):
		return false
	case d.q.Stream != nil:
		return l.stream == string(d.q.Stream)
	}
	return strings.HasPrefix(l.stream, d.q.Prefix)
}

// askDeletions asks what has been removed of the client's streams in some ranges.
func (d *reader) askDeletions(ctx context.Context, ranges token.Set) recheck.Answer {
	scope := recheck.Scope{Level: d.q.Level, Ranges: ranges, Prefix: d.q.Prefix}
	if d.q.Stream != nil {
		scope.Prefix = string(d.q.Stream)
	}
	return d.t.checker.Ask(ctx, scope)
}

// deliver sends the events of a page that the client wants and lacks, of some ranges. Each of these
// ranges must have all its events of the slice's earlier pages. The cursor moves to the last event sent.
//
// deliver puts a watermark after every Batch events, except after the page's last event: the caller
// may know a better cursor for that one. If the response has Wait, the first watermark ends it.
func (d *reader) deliver(ctx context.Context, b *batch, ranges token.Set) error {
	d.picked = d.picked[:0]
	now := d.t.env.Physical()
	for i := range b.lines {
		l := &b.lines[i]
		if recheck.Expired(l.expiry, now) { // since it was read
			continue
		}
		if ranges.Has(l.id) && d.wants(l) && l.place > d.cursor.Of(l.id) && l.previous <= d.resumedAt {
			d.picked = append(d.picked, i)
		}
	}
	if len(d.picked) == 0 {
		return nil
	}
	if d.matcher != nil {
		return d.deliverMatches(ctx, b, ranges)
	}
	steps, err := d.out.copySteps(ctx, b, d.picked, d.q.Batch, d.cursor.ByTime)
	if err != nil {
		return err
	}
	for i, s := range steps { // without b, which a slow client must not keep in memory
		// The key is that of an event sent, and not the page's last: a cursor must not name a stream
		// that the client may not read.
		d.pass(ranges, s.end)
		d.t.metrics.events.Add(float64(s.events))
		if i == len(steps)-1 {
			d.out.addLastStep(s)
			d.unmarked = true
			break
		}
		d.out.addStep(s)
		if err := d.addMark(); err != nil {
			return err
		}
		if d.done {
			return d.out.flush(ctx)
		}
	}
	return nil
}

// pass moves some ranges past an event that was sent.
func (d *reader) pass(ranges token.Set, after position) {
	d.moveTo(ranges, after)
	if after.half != nil {
		d.lastMatch = after.half.Key
	}
}

// endPage sends a page's output. A watermark follows if the caller wants one for the events sent
// so far, or if the periodic one is due.
func (d *reader) endPage(ctx context.Context, markEvents bool) error {
	if d.isMarkDue() || markEvents && d.unmarked {
		return d.mark(ctx)
	}
	return d.out.flush(ctx)
}

func (d *reader) isMarkDue() bool { return d.q.Wait == 0 && time.Since(d.out.marked) >= d.marks }

// mark sends a watermark.
func (d *reader) mark(ctx context.Context) error {
	if err := d.addMark(); err != nil {
		return err
	}
	return d.out.flush(ctx)
}

// addMark adds a watermark to the output.
func (d *reader) addMark() error {
	d.unmarked = false
	if d.out.sink != nil {
		return d.out.tick()
	}
	m := client.Mark{
		After:     d.hidden.censored(d.cursor).Bounded(d.alone.stalled.Or(d.standing.ranges())),
		Waiting:   d.standing.waiting(d.ranges),
		Uncovered: d.t.uncovered(d.q.Level),
	}
	if d.closed > 0 {
		m.Complete = string(event.AppendTime(nil, min(d.cursor.Low(), d.closed).Time()))
	}
	if !d.warned {
		m.Warning = d.q.Warning
		d.warned = true
	}
	d.done = d.q.Wait > 0
	return d.out.addMark(&m)
}
