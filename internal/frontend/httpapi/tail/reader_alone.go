package tail

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// stallPause is how long a reader leaves out ranges whose last page was of no use.
	stallPause = time.Second
	// skewMax is how far the marks may be below the end of a slice that a reader has begun, for the
	// reader to wait for them. A larger difference comes from a wrong clock, and could last for years.
	skewMax = time.Minute
	// pageRowsMax is more rows than any page has.
	pageRowsMax = 1 << 20
)

// aloneState is what a reader keeps between the pages that it reads from the replicas.
type aloneState struct {
	stalled token.Set // ranges that are left out
	retry   time.Time // until then
	// pageRows limits the next page, and doubles with each; 0: only bytes limit it.
	pageRows int
	// pageBytes limits the next page; 0: Config.PageBytes does.
	pageBytes int
	// undone says that a deletion has undone the last sorting, and could undo each. So the next one may take
	// longer than Wait, and serves for a while without a check.
	undone bool
	// unsortedUntil is when the reader tries again to sort by ingest time.
	unsortedUntil time.Time
}

// firstPageRows is small for a client with small batches, which may hang up after the first one.
func firstPageRows(batch int) int {
	if batch == 0 {
		return 0
	}
	return 32 + 4*min(batch, pageRowsMax)
}

// catchUp reads from the replicas until none of some ranges is before a time or in the middle of a
// slice, except those that stall. New slices end at to; 0: as late as possible.
func (d *reader) catchUp(ctx context.Context, ranges token.Set, until, to hlc.Timestamp) error {
	if !time.Now().Before(d.alone.retry) {
		d.alone.stalled = token.Set{}
	}
	for !d.done && d.t.stopping.Err() == nil {
		i := d.cursor.Behind(ranges.Without(d.alone.stalled), until)
		if i < 0 {
			return nil
		}
		var err error
		if o := d.orderOf(d.cursor.Spans[i]); o == byKey {
			err = d.readPage(ctx, i, to)
		} else {
			err = d.readSorted(ctx, i, to, o)
		}
		if err != nil {
			return err
		}
		if to == 0 && d.closed >= until {
			to = d.closed // the other spans end there too, and become one
		}
	}
	return nil
}

// readPage reads and sends the next page of span i.
func (d *reader) readPage(ctx context.Context, i int, to hlc.Timestamp) error {
	span := d.cursor.Spans[i]
	q := d.pageRequest(span, to)
	if err := d.out.w.Hold(ctx, q.MaxBytes); err != nil {
		return err
	}
	began := time.Now()
	page, b, err := d.t.read(ctx, q)
	if err != nil {
		return err
	}
	if b.epoch != d.epoch {
		d.followSource()
		return nil
	}
	d.alone.pageBytes = d.t.nextPageBytes(q.MaxBytes, page, time.Since(began))
	d.t.metrics.alone.Inc()
	if isOutOfReach(span, page) {
		d.cursor.Spans[i].Half = nil // the slice begins again: a repeat is better than a tail that hangs
		return nil
	}
	stalled := stalledRanges(span, page)
	d.stall(stalled, page.Standing)
	d.closed = max(d.closed, page.Mark)
	d.alone.pageRows = min(2*d.alone.pageRows, pageRowsMax)

	// The page can end beyond its last event, so its cursor is not the one that deliver leaves.
	atPageEnd := d.cursor
	atPageEnd.Spans = slices.Clone(d.cursor.Spans)
	var next []byte
	if page.Next != nil {
		next = page.Next.Key
	}
	atPageEnd.Read(i, page.Mark, next, stalled)
	d.lastMatch = d.hidden.shown(span.Half)
	if err := d.deliver(ctx, b, span.Ranges.Without(stalled)); err != nil || d.done {
		return err
	}
	d.cursor = atPageEnd
	hidesStreams := d.matcher != nil || d.q.Tenant != ""
	if hidesStreams && next != nil {
		d.hidden = d.hidden.with(&d.cursor, pageEnd{page.Mark, string(next)}, d.lastMatch)
	}
	return d.endPage(ctx, true)
}

// stall leaves out some ranges for a while, and notes who is missing.
func (d *reader) stall(ranges token.Set, missing standing) {
	d.standing = missing
	if !ranges.Empty() {
		d.alone.stalled = d.alone.stalled.Or(ranges)
		d.alone.retry = time.Now().Add(stallPause)
	}
}

// pageRequest asks for the page that continues a span.
func (d *reader) pageRequest(span cursor.Span, to hlc.Timestamp) *coordinator.ChangesRequest {
	q := &coordinator.ChangesRequest{
		Ranges: span.Ranges, Prefix: []byte(d.q.Prefix), After: span.At, To: to, Level: d.q.Level,
		MaxRows: d.alone.pageRows, MaxBytes: max(d.alone.pageBytes, d.t.cfg.PageBytes),
	}
	if d.q.Stream != nil {
		q.Partition = rows.StreamPartition(d.q.Stream)
	}
	if span.Half != nil {
		q.To, q.From = span.Half.To, &coordinator.Bookmark{Key: span.Half.Key}
	}
	return q
}

// isOutOfReach reports whether a page shows that a span's slice cannot be finished soon.
func isOutOfReach(span cursor.Span, page *coordinator.ChangesPage) bool {
	return span.Half != nil && span.At < page.Mark && page.Mark < span.Half.To-micros(skewMax)
}

// stalledRanges are the ranges of a span that cannot use a page.
func stalledRanges(span cursor.Span, page *coordinator.ChangesPage) token.Set {
	switch {
	case page.Mark <= span.At:
		// Nothing new is closed yet.
		return span.Ranges
	case span.Half != nil && page.Mark < span.Half.To:
		// The page ends before its slice does: appends have become slower, or this node or a replica
		// has a slower clock than those of the slice's first page. Marks rise with the clocks, so a
		// later attempt reaches the slice's end, within skewMax.
		return span.Ranges
	}
	return standing(page.Standing).ranges()
}
