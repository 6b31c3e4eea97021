package tail

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/bounds"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/httpapi/problem"
	"github.com/dunlindb/dunlin/httpapi/tail/cursor"
	"github.com/dunlindb/dunlin/rows"
	"github.com/dunlindb/dunlin/token"
)

// Request is what a client wants to follow.
type Request struct {
	Stream []byte // nil: many
	Prefix string // that streams' names begin with
	Type   string // of events; empty: all
	Part   cursor.Part
	After  []cursor.Cursor
	Level  quorum.Level
	// Wait makes an answer that ends as soon as there is something, or when so much time has
	// passed; 0: it has no end.
	Wait   time.Duration
	SSE    bool
	Holder *bounds.Holder
}

// Now is where those begin who want what comes from now on. Events of the last moment may come
// too: clocks differ, and none that is written from now on may be missed.
func (t *Tailer) Now() hlc.Timestamp { return t.env.Source.Clock() - micros(time.Second) }

// Serve answers a reader. An error means that nothing was answered, or that the answer broke off.
func (t *Tailer) Serve(w Answer, r *http.Request, q *Request) error {
	ranges := q.Part.Ranges()
	if q.Stream != nil {
		ranges = token.Set{}
		ranges.Add(token.Of(rows.StreamPartition(q.Stream)).Range())
	}
	c, err := cursor.Continue(q.Part, ranges, q.After)
	if err != nil {
		return problem.BadInput("after", err.Error())
	}
	if err := t.readers.Take(r.Context(), q.Holder, 1); err != nil {
		return err
	}
	d := &reader{t: t, q: q, ranges: ranges, cursor: c, out: output{w: w, sse: q.SSE, marked: time.Now()}, started: time.Now()}
	return d.run(r.Context())
}

// reader follows events for one client.
type reader struct {
	t       *Tailer
	q       *Request
	ranges  token.Set
	cursor  cursor.Cursor
	out     output
	started time.Time

	next   uint64        // batch of the follower's log
	slice  uint64        // that the last batch belonged to
	lacks  token.Set     // ranges that can have nothing of this slice: they are further behind
	closed hlc.Timestamp // the latest mark that was told
	some   bool          // events were written
	// unmarked says that events wait for their watermark. They may be of an earlier page of the slice.
	unmarked bool
	paged    time.Time // when events were last sent from the middle of a slice

	// stuck are ranges that stood still when this reader read by itself. Until a time it does not
	// ask for them again.
	stuck    token.Set
	until    time.Time
	standing standing
}

// near is how far behind a reader may be to begin with what its follower has. It is less than
// recent, since followers take a moment to begin.
const near = recent - 500*time.Millisecond

func (d *reader) run(ctx context.Context) error {
	begin := d.t.env.Source.Clock() - micros(near)
	if err := d.reach(ctx, d.ranges, begin, 0); err != nil {
		return err
	}
	if d.over() {
		return d.mark(ctx)
	}
	f, err := d.t.join(d.q.Level, d.ranges)
	if err != nil {
		return err
	}
	defer f.leave(d.ranges)
	if d.q.Wait == 0 && !d.out.begun { // who loses the connection now knows where to go on
		if err := d.mark(ctx); err != nil {
			return err
		}
	}
	for {
		ended, err := d.step(ctx, f)
		if err != nil {
			return err
		}
		if ended {
			return d.mark(ctx)
		}
	}
}

// over reports whether an answer that was to have something has it.
func (d *reader) over() bool { return d.q.Wait > 0 && d.some }

// silence is how long the client has had no line. Events postpone the periodic watermark: between the
// pages of a slice it would not cover them, and a client that stopped there would get them again.
func (d *reader) silence() time.Duration { return min(time.Since(d.out.marked), time.Since(d.paged)) }

// step takes the next batch, or waits for it. It reports whether the answer ends now.
func (d *reader) step(ctx context.Context, f *follower) (ended bool, err error) {
	b, news := f.next(d.next)
	d.standing = f.missing()
	if b != nil {
		if err := d.take(ctx, b); err != nil {
			return false, err
		}
		if d.over() && !b.whole.Empty() {
			return true, nil // in the middle of a slice the mark would lead back
		}
	}
	if d.silence() >= d.t.cfg.Marks && d.q.Wait == 0 {
		if err := d.mark(ctx); err != nil {
			return false, err
		}
	}
	if b != nil {
		return d.t.stopping.Err() != nil, ctx.Err()
	}
	pause := d.t.cfg.Marks - d.silence()
	if d.q.Wait > 0 {
		if pause = d.q.Wait - time.Since(d.started); pause <= 0 {
			return true, nil
		}
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-news:
	case <-timer.C:
	case <-f.failed:
		return false, f.failure
	case <-d.t.stopping.Done():
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
	return false, nil
}

// take writes what the client wants of a batch.
func (d *reader) take(ctx context.Context, b *batch) error {
	gap := b.number != d.next // what the reader was too slow for is gone
	d.next = b.number + 1
	if gap || b.slice != d.slice {
		d.slice, d.lacks = b.slice, token.AllRanges() // of a slice that is not whole nothing is of use
		if b.number == b.slice {
			if err := d.reach(ctx, d.ranges.And(b.ranges), b.after, b.after); err != nil {
				return err
			}
			d.lacks = d.cursor.Before(b.after)
		}
	}
	events, err := d.write(ctx, b, func(l *line) bool { return !d.lacks.Has(l.id) && l.place > d.cursor.Of(l.id) })
	if err != nil {
		return err
	}
	if !b.whole.Empty() {
		d.cursor.Move(b.whole.And(d.ranges).Without(d.lacks), b.mark)
		d.closed = max(d.closed, b.mark)
		if d.unmarked && d.q.Wait == 0 {
			return d.mark(ctx)
		}
	}
	err = d.out.send(ctx)
	if events > 0 {
		d.paged = time.Now()
	}
	return err
}

func (d *reader) wants(l *line) bool {
	switch {
	case !d.ranges.Has(l.id), d.q.Type != "" && l.kind != d.q.Type:
		return false
	case d.q.Stream != nil:
		return l.stream == string(d.q.Stream)
	}
	return strings.HasPrefix(l.stream, d.q.Prefix)
}

// write writes the lines of a batch that the client wants, and that are new to it, and returns
// how many. They leave with the next mark, or with send.
func (d *reader) write(ctx context.Context, b *batch, isNew func(*line) bool) (events int, err error) {
	d.out.picked = d.out.picked[:0]
	from := 0
	for i := range b.lines {
		if l := &b.lines[i]; d.wants(l) && isNew(l) {
			d.out.pick(from, l.end)
			events++
		}
		from = b.lines[i].end
	}
	if events == 0 {
		return 0, nil
	}
	d.some = true
	d.unmarked = true
	d.t.metrics.events.Add(float64(events))
	return events, d.out.events(ctx, b.text)
}

// mark tells the client how far it has come.
func (d *reader) mark(ctx context.Context) error {
	m := client.Mark{After: d.cursor.String(), Waiting: d.standing.waiting(d.ranges), Uncovered: d.t.uncovered(d.q.Level)}
	if d.closed > 0 {
		m.Complete = string(event.AppendTime(nil, min(d.cursor.Low(), d.closed).Time()))
	}
	d.unmarked = false
	return d.out.mark(ctx, &m)
}

// reach reads by itself until none of some ranges is before a time, but for those that stand
// still. to is where slices end; 0: as late as can be.
func (d *reader) reach(ctx context.Context, ranges token.Set, until, to hlc.Timestamp) error {
	if !time.Now().Before(d.until) {
		d.stuck = token.Set{}
	}
	for !d.over() && d.t.stopping.Err() == nil {
		i := d.cursor.Behind(ranges.Without(d.stuck), until)
		if i < 0 {
			return nil
		}
		if err := d.page(ctx, i, to); err != nil {
			return err
		}
		if to == 0 && d.closed >= until {
			to = d.closed // for all, so that the cursor does not fall apart again, and lead back
		}
	}
	return nil
}

// page reads a page of a span.
func (d *reader) page(ctx context.Context, i int, to hlc.Timestamp) error {
	if err := d.out.w.Hold(ctx, d.t.cfg.PageBytes); err != nil {
		return err
	}
	s := d.cursor.Spans[i]
	q := coordinator.ChangesRequest{
		Ranges: s.Ranges, Prefix: []byte(d.q.Prefix), After: s.At, To: to, Level: d.q.Level, MaxBytes: d.t.cfg.PageBytes,
	}
	if d.q.Stream != nil {
		q.Partition = rows.StreamPartition(d.q.Stream)
	}
	if s.Half != nil {
		q.To, q.From = s.Half.To, &coordinator.Bookmark{Key: s.Half.Key}
	}
	page, b, err := d.t.read(ctx, &q)
	if err != nil {
		return err
	}
	d.t.metrics.alone.Inc()
	d.standing = page.Standing
	stands := d.standing.ranges()
	if page.Next == nil && page.Mark <= s.At {
		stands = s.Ranges // nothing can be told yet
	}
	if !stands.Empty() {
		d.stuck, d.until = d.stuck.Or(stands), time.Now().Add(time.Second)
	}
	var next []byte
	if page.Next != nil {
		next = page.Next.Key
	}
	d.cursor.Read(i, page.Mark, next, stands)
	d.closed = max(d.closed, page.Mark)
	events, err := d.write(ctx, b, func(*line) bool { return true })
	if err != nil {
		return err
	}
	if d.q.Wait == 0 && (events > 0 || time.Since(d.out.marked) >= d.t.cfg.Marks) {
		return d.mark(ctx)
	}
	return d.out.send(ctx)
}
