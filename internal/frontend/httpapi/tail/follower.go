package tail

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// recent is how far back a follower begins with a range: readers that come from another
	// node, or want to begin now, need no read of their own.
	recent = 3 * time.Second
	// patience is how far behind the others a range may be that stood still. What it has missed
	// beyond that its readers read by themselves, so that the others do not wait for it.
	patience = 10 * time.Second
	// linger is how long a range is followed when its last reader has gone. Clients that ask
	// again and again come back.
	linger = 10 * time.Second
	// sliceTimeout bounds one question.
	sliceTimeout = 5 * time.Second
)

// follower follows the ranges that readers of one level want.
type follower struct {
	t     *Tailer
	level quorum.Level

	failed  chan struct{} // closed when a panic has ended the goroutine
	failure error         // set before that

	// The goroutine's own:
	marks    [token.Ranges]hlc.Timestamp // how far each range has come; 0: nobody wants it
	failing  bool                        // the last question has failed
	wipes    uint64                      // of the temporary files, when the current slice began
	overflow overflow

	mu        sync.Mutex // guards the fields below
	readers   [token.Ranges]int32
	left      [token.Ranges]hlc.Timestamp // when the last reader went
	bookmarks map[*bookmark]struct{}
	// Only the goroutine changes the fields below, and so it reads them without the mutex.
	kept     []*batch      // the latest ones
	filed    int           // how many of them, from the first, are in the overflow
	bytes    int64         // of the others
	last     uint64        // number of the last one
	news     chan struct{} // closed, and replaced, when there is another one
	standing standing
	behind   time.Duration
}

// want counts a reader of some ranges, or (-1) one that has gone.
func (f *follower) want(ranges token.Set, readers int32) {
	now := f.t.env.Source.Clock()
	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range ranges.All() {
		f.readers[id] += readers
		f.left[id] = now
	}
}

// wanted are the ranges that have readers, or had some lately.
func (f *follower) wanted(now hlc.Timestamp) (all token.Set) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range token.RangeID(token.Ranges) {
		f.left[id] = min(f.left[id], now) // the clock may have gone back
		if f.readers[id] > 0 || f.left[id] > now-micros(linger) {
			all.Add(id)
		}
	}
	return all
}

func micros(d time.Duration) hlc.Timestamp { return hlc.Timestamp(d.Microseconds()) }

// next returns the first batch that is kept from a number on; nil: there is none before news
// is closed. It moves the reader's bookmark there.
func (f *follower) next(at *bookmark, number uint64) (b *batch, news <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i, _ := slices.BinarySearchFunc(f.kept, number, func(b *batch, n uint64) int { return int(min(max(int64(b.number-n), -1), 1)) })
	if i < len(f.kept) {
		at.number = f.kept[i].number
		return f.kept[i], nil
	}
	at.number = f.last + 1
	return nil, f.news
}

// missing tells which ranges stand still.
func (f *follower) missing() standing {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.standing
}

// publish gives a batch to the readers, and makes room for it.
func (f *follower) publish(b *batch) {
	defer f.trim()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last++
	b.number, b.wipes = f.last, f.wipes
	f.kept, f.bytes = append(f.kept, b), f.bytes+b.size()
	close(f.news)
	f.news = make(chan struct{})
}

// run follows until nobody wants anything, or until turn fails.
func (f *follower) run(ctx context.Context) {
	defer func() {
		for f.filed > 0 {
			f.dropOldest()
		}
	}()
	if err := f.t.env.Panics.Do(panics.Tail, func() error { return f.follow(ctx) }); err != nil {
		f.t.abandon(f, err)
	}
}

func (f *follower) follow(ctx context.Context) error {
	tick := time.NewTicker(f.t.cfg.Every)
	defer tick.Stop()
	for {
		if again, err := f.turn(ctx); !again {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// turn asks once for what is new, and reports whether another turn follows. Failed reads are
// repeated by the next turn, with two exceptions that end the readers. A read that has panicked
// would panic again on every tick. And while this node does not know the time, or its disk hangs
// or has no space for a new catalog, its clients must go to another node.
func (f *follower) turn(ctx context.Context) (again bool, err error) {
	now := f.t.env.Source.Clock()
	if now == 0 {
		return false, ErrNoTime
	}
	wanted := f.wanted(now)
	if wanted.Empty() && f.t.forget(f) {
		return false, nil
	}
	stands := standing{}
	to := hlc.Timestamp(0) // the ranges that are ahead go on as far as can be; the others follow them
	for _, at := range f.places(wanted, now) {
		var ranges token.Set
		for id := range wanted.All() {
			if f.marks[id] == at {
				ranges.Add(id)
			}
		}
		mark, missing, err := f.slice(ctx, ranges, at, to)
		if endsReaders(err) {
			return false, err
		}
		if f.note(ctx, err) {
			for id := range ranges.All() {
				stands[id] = nil
			}
		}
		maps.Copy(stands, missing)
		to = max(to, mark)
	}
	f.trim()
	f.overflow.buf = nil
	f.mu.Lock()
	defer f.mu.Unlock()
	f.standing = stands
	f.behind = 0
	for id := range wanted.All() {
		f.behind = max(f.behind, time.Duration(now-f.marks[id])*time.Microsecond)
	}
	return true, nil
}

func endsReaders(err error) bool {
	return errors.Is(err, panics.ErrRecovered) || errors.Is(err, hlc.ErrCeiling) || errors.Is(err, nospace.ErrNoSpace)
}

// note reports whether a question has failed. It is put again at once, so the log has the first
// one in a row.
func (f *follower) note(ctx context.Context, err error) bool {
	failed := err != nil && ctx.Err() == nil
	if failed {
		f.t.metrics.failures.Inc()
		if !f.failing {
			f.t.env.Logger.Warn("tailing failed: cannot read new events", "level", f.level, "error", err)
		}
	}
	f.failing = failed
	return failed
}

// places are the marks of all wanted ranges, the latest first.
func (f *follower) places(wanted token.Set, now hlc.Timestamp) []hlc.Timestamp {
	newest := min(slices.Max(f.marks[:]), now)
	places := map[hlc.Timestamp]bool{}
	for id := range token.RangeID(token.Ranges) {
		switch at := &f.marks[id]; {
		case !wanted.Has(id):
			*at = 0
			continue
		case *at == 0, *at > now: // the clock was ahead, and has gone back
			*at = now - micros(recent)
		case *at < newest-micros(patience):
			*at = newest
		}
		places[f.marks[id]] = true
	}
	all := slices.Sorted(maps.Keys(places))
	slices.Reverse(all)
	return all
}

// slice publishes what was written in some ranges after a time, and up to another if that is
// not 0. It tells how far they have come, but for those that stand.
func (f *follower) slice(ctx context.Context, ranges token.Set, after, to hlc.Timestamp) (hlc.Timestamp, standing, error) {
	q := coordinator.ChangesRequest{Ranges: ranges, After: after, To: to, Level: f.level, MaxBytes: f.t.cfg.PageBytes, Timeout: sliceTimeout}
	f.wipes = f.t.env.Space.Wipes()
	switch mark, stands, err := f.publishSorted(ctx, &q); {
	case errors.Is(err, errSourceChanged), errors.Is(err, extsort.ErrWiped):
		return after, nil, nil // the next turn asks again
	case errors.Is(err, errSorting): // a full disk must not stop the tails
		f.t.warnUnsorted(err)
		return f.publishByKey(ctx, &q)
	default:
		return mark, stands, err
	}
}

// publishSorted reads a whole slice, and publishes it in the order of writing.
func (f *follower) publishSorted(ctx context.Context, q *coordinator.ChangesRequest) (hlc.Timestamp, standing, error) {
	view := f.t.env.View()
	table, err := rows.Table(view, schema.EventsTable)
	if err != nil {
		return q.After, nil, err
	}
	s := f.t.newSorting(sortSpec{order: byIngest, epoch: epochOf(view.EventSource())}, table, q, nil, int(f.t.keptBytes()))
	defer s.close()
	for !s.extent.Load().complete {
		switch useless, err := s.readPage(ctx); {
		case err != nil:
			return q.After, nil, err
		case useless != nil:
			maps.Copy(useless.Standing, s.extent.Load().standing)
			return q.After, useless.Standing, nil
		}
	}
	e, first := s.extent.Load(), true
	for b, err := range s.pages(nil) {
		if err != nil {
			return q.After, e.standing, err
		}
		b.after, b.ranges = q.After, e.ranges
		b.stalled = e.standing.ranges()
		b.origin, b.took = s.origin, e.took
		b.first, first = first, false
		f.publish(b)
	}
	for id := range e.ranges.All() {
		f.marks[id] = e.to
	}
	return e.to, e.standing, nil
}

// publishByKey publishes each page of a slice as it comes.
func (f *follower) publishByKey(ctx context.Context, q *coordinator.ChangesRequest) (hlc.Timestamp, standing, error) {
	after, stands := q.After, standing{}
	published := false
	for {
		origin := f.t.checker.Begin()
		page, b, err := f.t.read(ctx, q)
		if err != nil {
			return after, stands, err
		}
		// A reader that is a few pages behind must still find them in the log.
		fitting := max(f.t.cfg.PageBytes, int(f.t.keptBytes()/8))
		q.MaxBytes = min(f.t.nextPageBytes(q.MaxBytes, page, time.Since(origin.At)), fitting)
		maps.Copy(stands, page.Standing)
		q.Ranges = q.Ranges.Without(standing(page.Standing).ranges())
		ended := page.Next == nil || q.Ranges.Empty()
		b.after, b.ranges = after, q.Ranges
		b.first, b.origin = !published, origin
		b.last = ended && page.Mark > after && !q.Ranges.Empty()
		if b.last {
			for id := range b.ranges.All() {
				f.marks[id] = page.Mark
			}
		}
		if len(b.lines) > 0 || b.last {
			f.publish(b)
			published = true
		}
		if ended {
			return page.Mark, stands, nil
		}
		q.To, q.From = page.Mark, page.Next
	}
}

// fetch asks for a page. The epoch is that of the read's beginning.
func (t *Tailer) fetch(ctx context.Context, q *coordinator.ChangesRequest) (_ *coordinator.ChangesPage, _ epoch, err error) {
	view := t.env.View()
	if q.Table, err = rows.Table(view, schema.EventsTable); err != nil {
		return nil, epoch{}, err
	}
	page, err := t.env.Source.Changes(ctx, q)
	if err != nil {
		return nil, epoch{}, err
	}
	if q.From != nil {
		page.Mark = min(page.Mark, q.To) // of a slice the smallest one counts
	}
	t.metrics.pages.Inc()
	return page, epochOf(view.EventSource()), nil
}

// read asks for a page, and makes lines of it.
func (t *Tailer) read(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, *batch, error) {
	page, epoch, err := t.fetch(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	b := &batch{mark: page.Mark, epoch: epoch, table: q.Table}
	if err := b.add(q.Table, page.Rows); err != nil {
		return nil, nil, fmt.Errorf("tail: %w", err)
	}
	return page, b, nil
}
