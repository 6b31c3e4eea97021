package coordinator

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// ChangesRequest asks for the rows of a table that were written in a slice of time: after
// one timestamp and up to another.
type ChangesRequest struct {
	Table *schema.TableView
	// Ranges are those to look at; with a Partition, only its own counts.
	Ranges token.Set
	// Partition is the only one that is wanted; nil: all of the ranges.
	Partition []byte
	// Prefix is what the wanted partition keys begin with.
	Prefix []byte
	After  hlc.Timestamp
	// To is where the slice ends; 0: as late as can be without disturbing writes.
	To hlc.Timestamp
	// From is where the last page of the same slice ended, whose Mark is To then; nil: this is
	// the first one.
	From  *Bookmark
	Level quorum.Level
	// MaxRows and MaxBytes bound the page; 0 is Config.PageRows and PageBytes, which also are
	// the most.
	MaxRows, MaxBytes int
	// Timeout counts from the call; 0 is Config.ReadTimeout.
	Timeout time.Duration
	// Deletions asks for the page's Deleted in place of rows.
	Deletions bool
}

// Bookmark is a position within a slice. Any node can resume from it.
type Bookmark struct {
	// Key is what was looked at last. Only this package knows what it means, and checks it.
	Key []byte
}

// Changed is a row as it is now, of which something was written in the slice.
type Changed struct {
	Partition []byte
	Row
	// Place is its latest ingest time, of those up to the page's Mark.
	Place hlc.Timestamp
	// Key is the row's position in the slice: a Bookmark with this key resumes after the row.
	Key []byte
}

// ChangesPage is one page of a slice.
type ChangesPage struct {
	Rows []Changed // in the order of their keys
	// Mark is the watermark: with the slice's last page, all rows up to it have been returned, except
	// those of Standing ranges. It can be earlier than To, and on later pages earlier than on the
	// first: the smallest one counts. If it equals After, nothing is complete yet.
	Mark hlc.Timestamp
	// Next is where the next page begins; nil: the slice is over.
	Next *Bookmark
	// Standing are the stalled ranges, each with the replicas that have not responded. Their watermark
	// is still the request's After, so the caller must leave them out of the slice's further pages.
	Standing map[token.RangeID][]ring.NodeID
	// Deleted is a time of this process after which no deletion in the ranges and the prefix was acknowledged,
	// up to the request, at a level that overlaps with the request's. It says nothing of Standing ranges.
	Deleted time.Time
}

// How far a slice stays behind the clock: twice as long as appends took lately to their
// replicas, so that hardly any comes too late.
const (
	changesLagMin = hlc.Timestamp(300 * time.Millisecond / time.Microsecond)
	changesLagMax = hlc.Timestamp(10 * time.Second / time.Microsecond)
	// changesStep is what ends of slices are rounded to: readers share what replicas close.
	changesStep = hlc.Timestamp(100 * time.Millisecond / time.Microsecond)
)

// sharesAtOnce is how many of a slice's shares are asked for at a time.
const sharesAtOnce = 16

// changesTimeout is how long a slice waits for replicas. Ranges without a quorum by then are
// reported as stalled, so that they hold up no others.
const changesTimeout = 2 * time.Second

// Changes returns a page of what was written in a slice of time. Once a page's Mark is returned,
// no earlier append is acknowledged at a level that overlaps with the request's.
// Errors: *LevelError, *CursorError, *UnknownTableError, *OverloadedError, ErrNoCatalog,
// ErrStopping. That replicas are missing is said by ChangesPage.Standing.
func (c *Coordinator) Changes(ctx context.Context, q *ChangesRequest) (*ChangesPage, error) {
	now := c.env.Clock.Last()
	to := now - min(max(2*c.delays.Longest(now), changesLagMin), changesLagMax)
	to -= to % changesStep
	if q.To > 0 {
		to = min(to, q.To)
	}
	var page *ChangesPage
	options := ReadOptions{Level: q.Level, Timeout: q.Timeout}
	err := c.serveRead(ctx, opChanges, q.Table, options, func(ctx context.Context, e execution) (int, error) {
		s := slice{execution: e, q: q, to: to, page: &ChangesPage{Mark: q.After, Standing: map[token.RangeID][]ring.NodeID{}}}
		if to > q.After || q.Deletions {
			if err := s.run(ctx); err != nil {
				return 0, err
			}
		}
		page = s.page
		return len(page.Rows), nil
	})
	return page, err
}

// slice is one attempt of a page of changes. It is split into shares, one for each replica set, which
// succeed or fail by themselves.
type slice struct {
	execution
	q    *ChangesRequest
	to   hlc.Timestamp
	from []byte // the key after which the page begins
	page *ChangesPage
}

// shares groups the wanted ranges by their replicas.
func (s *slice) shares() (all []*share) {
	ranges := s.q.Ranges
	if len(s.q.Partition) > 0 {
		ranges = rangeOf(token.Of(s.q.Partition))
	}
	by := map[uint16]*share{}
	for id := range ranges.All() {
		set := s.view.Ring.SetOf(s.table.Placement, id)
		if by[set] == nil {
			by[set] = &share{slice: s, first: id}
			all = append(all, by[set])
		}
		by[set].ranges.Add(id)
	}
	return all
}

// run asks for all shares at once, and puts together what has come.
func (s *slice) run(ctx context.Context) error {
	if s.q.From != nil {
		s.from = s.q.From.Key
		if table, _ := record.KeyTable(s.from); wasReplaced(s.view, table) { // the same position in its successor
			s.from = bytes.Clone(s.from)
			copy(s.from, record.AppendSpacePrefix(nil, s.table.ID, s.table.Shape.Space()))
		}
		k, err := record.ParseKey(s.from)
		if err != nil || k.Table != s.table.ID || k.Space != s.table.Shape.Space() {
			return &CursorError{Reason: "its position is not a row of the table"}
		}
		// Else a reader could find names that it may not know, by trying where walks end.
		if len(k.Partition) > 0 && (!bytes.HasPrefix(k.Partition, s.q.Prefix) || len(s.q.Partition) > 0 && !bytes.Equal(k.Partition, s.q.Partition)) {
			return &CursorError{Reason: "it belongs to a different request"}
		}
		if s.mayHaveOtherWidth(&k) {
			s.from = nil
		}
	}
	shares := s.shares()
	if len(shares) == 0 {
		return nil
	}
	rows := max(1, wire.AtMost(s.q.MaxRows, s.c.cfg.PageRows)/len(shares))
	bytes := max(1, wire.AtMost(s.q.MaxBytes, s.c.cfg.PageBytes)/len(shares))
	var running sync.WaitGroup
	permits := make(chan struct{}, sharesAtOnce)
	for _, x := range shares {
		permits <- struct{}{}
		running.Go(func() {
			x.err = s.c.env.Panics.Do(panics.Coordinator, func() error { return x.run(ctx, rows, bytes) })
			<-permits
		})
	}
	running.Wait()
	return s.join(shares)
}

// mayHaveOtherWidth reports whether the request's position may come from a table with wider or narrower
// time windows, whose backup was restored here. The rows then have another order, and the slice must begin
// again. For example, today's number as a daily window lies centuries ahead as a weekly window, so
// resuming there would skip the rest of the slice.
func (s *slice) mayHaveOtherWidth(position *record.Key) bool {
	if table, _ := record.KeyTable(s.q.From.Key); table == s.table.ID || !s.table.Windowed() {
		return false
	}
	window, err := s.table.Shape.WindowOf(position.Suffix) // a position between partitions has no time to check
	return err != nil || window != position.Window
}

// join ends the page where the first share has ended, and at the earliest mark. It merges the shares'
// rows by key, so that a reader can stop after any row.
func (s *slice) join(shares []*share) error {
	var end []byte
	mark := hlc.Timestamp(0)
	for _, x := range shares {
		overloaded, isOverloaded := errors.AsType[*quorum.OverloadedError](x.err)
		switch {
		case x.err == nil:
			if x.more && (end == nil || bytes.Compare(x.last, end) < 0) {
				end = x.last
			}
			if mark == 0 || x.mark < mark {
				mark = x.mark
			}
			if x.deleted.After(s.page.Deleted) {
				s.page.Deleted = x.deleted
			}
		case is[*quorum.UnavailableError](x.err), is[*quorum.TimeoutError](x.err), isOverloaded && !overloaded.Local:
			for id := range x.ranges.All() {
				s.page.Standing[id] = x.missing
			}
		default:
			return x.err
		}
	}
	s.page.Mark = max(s.q.After, mark)
	if end != nil {
		s.page.Next = &Bookmark{Key: end}
	}
	var rows []*Changed
	for _, x := range shares {
		rows = slices.Grow(rows, len(x.rows))
		for i := range x.rows {
			r := &x.rows[i]
			r.Place = hlc.Timestamp(r.Row.Row.LastPlace(int64(s.page.Mark)))
			if x.err == nil && r.Place > s.q.After && (end == nil || bytes.Compare(r.Key, end) <= 0) {
				rows = append(rows, r)
			}
		}
	}
	slices.SortFunc(rows, func(a, b *Changed) int { return bytes.Compare(a.Key, b.Key) })
	s.page.Rows = slices.Grow(s.page.Rows, len(rows))
	for _, r := range rows {
		s.page.Rows = append(s.page.Rows, *r)
	}
	return nil
}

// wasReplaced reports whether a table id may be that of a cursor's table before it was truncated
// or replaced. Those rows are gone, offline, or online under another name and so a later identity.
func wasReplaced(v *schema.View, id uint32) bool {
	t := v.Table(id)
	return v.Dropped.Has(id) || t != nil && (t.Offline != nil || t.Identity() > t.ID)
}
