package query

import (
	"context"
	"errors"
	"math/bits"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/query/recheck"
)

const (
	// sortMemory is the size of a batch's sorted runs.
	sortMemory = 8 << 20
	// After each of these shares of the request's timeout, a batch is cut to a third. In place of the last cut, it is given up.
	timeoutShares, hurriesMax = 8, 4
)

// batch has all matches of a read between two keys.
type batch struct {
	sorter  *extsort.Sorter
	compare func(x, y []byte) int
	after   []byte // exclusive
	end     []byte // exclusive; nil: the end of the read
	made    time.Time
	origin  recheck.Origin
	// servedBefore is what the read had been served when the batch was made, in bytes.
	servedBefore int64
}

func (b *batch) endsBefore(key []byte) bool { return b.end != nil && b.compare(key, b.end) >= 0 }

// cutAt makes the batch end before a key at the latest. nil changes nothing.
func (b *batch) cutAt(key []byte) {
	if key != nil && !b.endsBefore(key) {
		b.end = key
	}
}

// errNotInBatch says that a batch cannot tell all of a page, or whether another one follows.
var errNotInBatch = errors.New("the page is not in the batch")

// page returns the matches of a page, and whether more follow. It leaves out what has expired by now.
func (b *batch) page(q *LogsRequest, now time.Time) (matches []round.Event, more bool, err error) {
	after := q.After.key()
	if time.Since(b.made) > batchLife || b.compare(after, b.after) < 0 {
		return nil, false, errNotInBatch
	}
	matches = make([]round.Event, 0, q.limit())
	memory, size := reservation{hold: q.Hold}, 0
	merge := b.sorter.MergeBytes()
	for r, err := range b.sorter.After(after) {
		if err != nil {
			return nil, false, &fileError{err}
		}
		if b.endsBefore(r.Key) {
			break
		}
		e := EventOf(r)
		if recheck.Expired(e.Expiry, now) {
			continue
		}
		size += e.Bytes()
		if len(matches) == q.limit() || (len(matches) > 0 && size > q.maxBytes()) {
			return matches, true, nil
		}
		if err := memory.growTo(merge + size); err != nil {
			return nil, false, err
		}
		matches = append(matches, e)
	}
	if b.end != nil {
		return nil, false, errNotInBatch
	}
	return matches, false, nil
}

// fileError is the failure of a batch's file. The page is then scanned for.
type fileError struct{ error }

func (p *Position) key() []byte { return AppendKey(nil, p.ID, []byte(p.Stream)) }

// batchSink is the sink of a scan for a page and a batch. The page does not depend on the batch, which
// can therefore be cut or given up at any moment.
type batchSink struct {
	page  *best
	batch *batch // nil: it was given up
	err   error  // of the sorter

	planned int64 // bytes
	dropped int64 // bytes in the sorter that lie beyond the batch's end, about

	began    time.Time
	patience time.Duration // between two hurries
	hurries  int

	key, value []byte
}

func newBatchSink(q *LogsRequest, space *extsort.Space, planned int64) *batchSink {
	compare := KeyOrder(q.Backward)
	return &batchSink{
		page: newBest(q), planned: planned, began: time.Now(), patience: q.timeout() / timeoutShares,
		batch: &batch{sorter: space.NewRevocableSorter(sortMemory, compare), compare: compare, after: q.After.key()},
	}
}

// size returns the bytes of the batch.
func (s *batchSink) size() int64 {
	if s.batch == nil {
		return 0
	}
	return s.batch.sorter.Bytes() - s.dropped
}

func (s *batchSink) add(r *round.Result) error {
	if s.batch != nil {
		s.check(s.addToBatch(r.Events))
	}
	return s.page.add(r)
}

// check gives up the batch after an error.
func (s *batchSink) check(err error) {
	if err != nil {
		s.err = err
		s.giveUp()
	}
}

func (s *batchSink) giveUp() {
	if s.batch != nil {
		s.batch.sorter.Close()
		s.batch = nil
	}
}

func (s *batchSink) addToBatch(events []round.Event) error {
	b := s.batch
	for i := range events {
		e := &events[i]
		s.key = AppendKey(s.key[:0], e.ID, e.Stream)
		if !s.page.covers(*e) || b.compare(s.key, b.after) <= 0 || b.endsBefore(s.key) {
			continue
		}
		s.value = AppendValue(s.value[:0], e)
		if err := b.sorter.Add(s.key, s.value); err != nil {
			return err
		}
	}
	if time.Since(s.began) >= time.Duration(s.hurries+1)*s.patience {
		return s.hurry()
	}
	if s.size() > 2*s.planned {
		return s.shrinkTo(s.planned)
	}
	return nil
}

// hurry keeps the batch from using up the page's time.
func (s *batchSink) hurry() error {
	s.hurries++
	if s.hurries < hurriesMax {
		return s.shrinkTo(s.size() / 3)
	}
	s.giveUp()
	return nil
}

// shrinkTo ends the batch after about so many bytes of what it has now. That narrows the rest of the scan.
func (s *batchSink) shrinkTo(size int64) error {
	b := s.batch
	if err := b.sorter.Flush(); err != nil {
		return err
	}
	b.cutAt(b.sorter.KeyAt(size))
	s.dropped = b.sorter.Bytes() - size
	return nil
}

func (s *batchSink) narrow(span round.Span) round.Span {
	last := s.page.excluded // the furthest event that the page or the batch may need; nil: any
	switch {
	case s.batch == nil || last == nil:
	case s.batch.end == nil:
		last = nil
	default:
		if end := (round.Event{ID: idOfKey(s.batch.end)}); s.page.compare(end, *last) > 0 {
			last = &end
		}
	}
	return s.page.narrowTo(span, last)
}

func (s *batchSink) bytes() int {
	if s.batch == nil {
		return s.page.bytes()
	}
	return s.page.bytes() + s.batch.sorter.MemoryBytes()
}

// scanBatch is scanPage, and gives the read a new batch of about some size, if that succeeds.
func (e *Engine) scanBatch(ctx context.Context, q *LogsRequest, read *pagedRead, planned int64) (matches []round.Event, more bool, err error) {
	sink := newBatchSink(q, e.ReadAhead.space, planned)
	defer sink.giveUp()
	sink.batch.origin, sink.batch.servedBefore = e.checker().Begin(), read.served
	s, err := e.planLogs(ctx, q, sink)
	if err != nil {
		return nil, false, err
	}
	s.request.Expiries = true // the batch needs them, even if the caller does not
	spans := q.spansOf(widthOfPages(q.After.Width, planned/read.pageBytes))
	for i, span := range spans {
		// The second span may lie in the same packs, and only a much too small batch is worth passing them again.
		if i > 0 && !span.Empty() && sink.size() > planned/4 {
			sink.batch.cutAt(AppendKey(nil, furthestOf(spans[0], q.Backward), nil))
		}
		if err := s.run(ctx, span, 1/float64(len(spans))); err != nil {
			return nil, false, err
		}
	}
	if sink.hurries > 0 {
		read.affordable = max(sink.size(), read.pageBytes)
	}
	if sink.batch != nil && sink.page.excluded != nil {
		sink.check(sink.batch.sorter.Flush())
		read.batch, sink.batch = sink.batch, nil
	}
	if read.batch != nil {
		read.batch.made = time.Now()
	}
	e.ReadAhead.report(sink.err)
	return sink.page.events, sink.page.excluded != nil, ctx.Err() // an interrupted program has left out matches
}

// furthestOf returns the id with which a span ends in a read's order.
func furthestOf(span round.Span, backward bool) event.ID {
	if backward {
		return span.First
	}
	return span.Last
}

// widthOfPages returns the Position.Width of several pages that are like one.
func widthOfPages(width time.Duration, pages int64) time.Duration {
	if width <= 0 {
		return 0
	}
	if width <= rankWidthMax {
		return min(width+time.Duration(bits.Len64(uint64(pages))), rankWidthMax)
	}
	return time.Duration(min(float64(width)*float64(pages), float64(widthMax)))
}
