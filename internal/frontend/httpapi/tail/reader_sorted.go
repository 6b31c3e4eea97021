package tail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const (
	// liveMax is how far behind a reader may be to get its events in the order of writing. A worker that
	// takes over from a dead one is within that.
	liveMax = time.Minute
	// A reader of the log asks for deletions every checkMin, and so does one whose last sorting a deletion has
	// undone. If sorting took long it asks less often, so that frequent deletions do not leave it sorting all the time.
	checkMin, checkFactor = 5 * time.Second, 4
)

func checkInterval(sorting time.Duration) time.Duration { return max(checkMin, checkFactor*sorting) }

// orderOf says in which order a reader continues a span by itself.
func (d *reader) orderOf(span cursor.Span) order {
	switch {
	case d.cursor.ByTime, span.Half != nil && span.Half.ByID:
		return byID
	case span.Half != nil, time.Now().Before(d.alone.unsortedUntil):
		return byKey
	case span.At > d.t.env.Source.Clock()-micros(liveMax):
		return byIngest
	}
	return byKey
}

// sortedRead is a reader's use of one sorting.
type sortedRead struct {
	*reader
	span  cursor.Span
	after []byte // the span's position, as a sort key
	s     *sharedSorting
}

// readSorted continues span i with a sorting, to that sorting's end if it can.
func (d *reader) readSorted(ctx context.Context, i int, to hlc.Timestamp, o order) error {
	view := d.t.env.View()
	if epochOf(view.EventSource()) != d.epoch {
		d.followSource()
		return nil
	}
	table, err := rows.Table(view, schema.EventsTable)
	if err != nil {
		return err
	}
	if span := &d.cursor.Spans[i]; o == byID && span.Half == nil {
		if to <= span.At { // the backlog has all that was written before the request
			to = d.t.env.Source.Clock()
		}
		if to == 0 {
			return ErrNoTime
		}
		span.Half = firstHalf(table, max(to, span.At+1))
	}
	r := sortedRead{reader: d, span: d.cursor.Spans[i]}
	switch err := r.run(ctx, table, to, o); {
	case errors.Is(err, errSourceChanged), errors.Is(err, extsort.ErrWiped):
		return nil // the caller comes again
	case errors.Is(err, errSorting) && !d.cursor.ByTime:
		d.giveUpSorting(err)
		return nil
	case errors.Is(err, errSorting):
		d.t.env.Logger.Warn("a tail cannot sort its backlog", "error", err)
		return &problem.UnavailableError{Detail: fmt.Sprintf("this node %v: use another node, or free some of its disk", err)}
	default:
		return err
	}
}

// giveUpSorting lets the reader go on by key for a while, because a full disk must not stop it. The events
// of an append that it has begun come again.
func (d *reader) giveUpSorting(cause error) {
	d.t.warnUnsorted(cause)
	d.alone.unsortedUntil = time.Now().Add(liveMax)
	for i, s := range d.cursor.Spans {
		if s.Half != nil && s.Half.ByID {
			d.cursor.Spans[i].Half = nil
		}
	}
}

func (t *Tailer) warnUnsorted(cause error) {
	t.env.Logger.Warn("a tail delivers some events stream after stream, and not in the order of writing", "error", cause)
}

// firstHalf is the position before all events of a slice that comes by id.
func firstHalf(t *schema.TableView, to hlc.Timestamp) *cursor.Half {
	return halfAt(t, to, event.FirstID(event.MinTime), "")
}

func (r *sortedRead) run(ctx context.Context, table *schema.TableView, to hlc.Timestamp, o order) (err error) {
	q, err := r.locate(table, to, o)
	if err != nil {
		return err
	}
	spec := sortSpec{order: o, epoch: r.epoch, kind: r.q.Type, whole: r.cursor.ByTime}
	r.s = r.t.sorted.find(func(s *sorting) bool { return s.sortSpec == spec && s.covers(q, r.after) })
	isNew := r.s == nil
	if isNew {
		r.s = share(r.t.newSorting(spec, table, q, r.after, r.t.cfg.SortBytes))
	}
	defer func() {
		if errors.Is(err, errSorting) || errors.Is(err, errSourceChanged) {
			r.t.sorted.withdraw(r.s)
		}
		r.t.sorted.release(r.s)
		r.out.reserved = 0
	}()
	if !isNew {
		if current, err := r.isCurrent(ctx); !current {
			return err
		}
	}
	if ready, err := r.gather(ctx, isNew); !ready {
		return err
	}
	return r.send(ctx)
}

// locate finds the span's sort key, and returns the request of a sorting that begins there.
func (r *sortedRead) locate(table *schema.TableView, to hlc.Timestamp, o order) (*coordinator.ChangesRequest, error) {
	q := r.pageRequest(r.span, to)
	q.MaxRows = 0
	if o == byIngest {
		r.after = ingestKey(nil, r.span.At+1)
		return q, nil
	}
	row, err := record.ParseKey(r.span.Half.Key)
	var window uint32
	if err == nil {
		window, err = table.Shape.WindowOf(row.Suffix)
	}
	if err != nil {
		return nil, &coordinator.CursorError{Reason: "its position is not an event"}
	}
	r.after = appendIDKey(nil, &row)
	q.From = rows.WindowBookmark(table, window)
	return q, nil
}

// covers reports whether a sorting has, or will have, the events that a request finds after a sort key.
func (s *sorting) covers(q *coordinator.ChangesRequest, after []byte) bool {
	e, own := s.extent.Load(), &s.first
	switch {
	case e.ranges != q.Ranges || own.Level != q.Level:
		return false
	case !bytes.Equal(own.Prefix, q.Prefix) || !bytes.Equal(own.Partition, q.Partition):
		return false
	case s.order == byIngest:
		return own.After <= q.After && q.After < e.to
	case own.After != q.After || e.to != q.To:
		return false
	case !e.complete: // it may yet end anywhere
		return bytes.Equal(after, s.from)
	}
	return bytes.Compare(s.from, after) <= 0 && !e.excludes(after)
}

// isCurrent reports whether the sorting has no event that was deleted since. If it may have, it is withdrawn.
// An erasure relies on this: it makes workers resume, so that they no longer get its events.
func (r *sortedRead) isCurrent(ctx context.Context) (bool, error) {
	answer := r.askDeletions(ctx, r.span.Ranges.And(r.s.extent.Load().ranges))
	switch {
	case ctx.Err() != nil:
		return false, ctx.Err()
	case len(answer.Standing) > 0 && r.s.whole:
		r.stall(r.span.Ranges, answer.Standing)
		return false, nil
	case answer.Outdates(r.s.origin):
		r.t.sorted.withdraw(r.s)
		r.alone.undone = true
		return false, nil
	}
	return true, nil
}

// gather reads pages until the sorting is complete, and reports whether it is.
func (r *sortedRead) gather(ctx context.Context, isNew bool) (ready bool, err error) {
	named := !isNew // the client has a cursor by which to find the sorting
	for pages := 0; !r.done && r.t.stopping.Err() == nil; {
		e := r.s.extent.Load()
		r.out.reserved = e.pageBytes + min(pages, 1)*e.runBytes
		if err := r.out.hold(ctx, 0); err != nil {
			return false, err
		}
		for pages > 0 && r.t.env.Space.Free() < int64(cutRunsMin*r.s.memory) && r.t.sorted.evictOldest() {
		}
		ready, useless, err := r.s.advance(ctx)
		r.t.metrics.alone.Inc()
		if ready || err != nil {
			return ready, err
		}
		if useless != nil {
			if again, err := r.await(ctx, useless); !again {
				return false, err
			}
		} else if pages++; isNew && pages == 1 {
			r.t.sorted.offer(r.s)
		}
		// Not sooner: a node without disk space must still be able to refuse the request.
		naming := !named && r.s.order == byID && r.q.Wait == 0 && pages*r.t.cfg.PageBytes > 2*r.s.memory
		named = named || naming
		overdue := r.q.Wait > 0 && !r.alone.undone && time.Since(r.started) >= max(r.q.Wait, checkMin)
		if naming || overdue || r.isMarkDue() {
			if err := r.mark(ctx); err != nil {
				return false, err
			}
		}
	}
	return false, nil
}

// await reports whether a page that was of no use is worth asking for again now.
func (r *sortedRead) await(ctx context.Context, page *coordinator.ChangesPage) (again bool, err error) {
	switch {
	case isOutOfReach(r.span, page): // the slice begins again: a repeat is better than a tail that hangs
		r.t.sorted.withdraw(r.s)
		span := &r.cursor.Spans[r.cursor.Behind(r.span.Ranges, 0)]
		span.Half = nil
		if r.cursor.ByTime {
			span.Half = firstHalf(r.s.table, page.Mark)
		}
		return false, nil
	case r.s.whole && len(page.Standing) == 0: // the watermarks have yet to reach the slice's end
		return true, conc.Sleep(ctx, settlePause)
	}
	r.stall(r.span.Ranges, page.Standing)
	return false, nil
}

// send delivers the sorting's events after the span's position, and asks for deletions between its pages.
func (r *sortedRead) send(ctx context.Context) error {
	e := r.s.extent.Load()
	ranges := r.span.Ranges.And(e.ranges)
	r.stall(r.span.Ranges.Without(ranges), e.standing)
	r.closed = max(r.closed, e.to)
	r.resumedAt = r.span.At
	r.out.reserved = r.t.cfg.PageBytes + r.s.sorter.MergeBytes()
	checksFrom := time.Now()
	if r.alone.undone {
		checksFrom = checksFrom.Add(checkInterval(e.took))
		r.alone.undone = false
	}
	for b, err := range r.s.pages(r.after) {
		if err != nil {
			return err
		}
		if epochOf(r.t.env.View().EventSource()) != r.epoch {
			return errSourceChanged
		}
		if err := r.deliver(ctx, b, ranges); err != nil || r.done {
			return err
		}
		r.moveTo(ranges, b.end)
		if b.last {
			r.out.reserved = 0
		}
		if err := r.endPage(ctx, true); err != nil || r.done || r.t.stopping.Err() != nil {
			return err
		}
		if !b.last && !time.Now().Before(checksFrom) {
			asked := time.Now()
			if current, err := r.isCurrent(ctx); !current {
				return err
			}
			// Replicas in another datacenter must not set the pace of a fast client.
			checksFrom = time.Now().Add(checkFactor * time.Since(asked))
		}
	}
	return nil
}
