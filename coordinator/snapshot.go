package coordinator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/internal/page"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// snapshotPages is how many pages of rows an attempt may hold.
const snapshotPages = 4

// snapshot is the rows that the updates of an attempt read: the merge of what a quorum stores, and of
// what the attempt has written so far. Unlike a page it keeps tombstones, which may hide what
// a pending proposal writes.
type snapshot struct {
	c      *Coordinator
	voters *voters
	read   ReadRequest // covers the slices of all updates
	now    int64       // Unix seconds

	oneSlice bool   // all updates read the same slice
	shed     traces // of what shedDead has removed from rows

	rows     cas.Partition
	end      []byte        // a quorum has answered up to this suffix, inclusive; nil: for all of the slice
	bytes    int           // of the rows
	differs  bool          // replicas have sent different rows
	replicas []ring.NodeID // that have sent the last ones
}

func (c *Coordinator) newSnapshot(v *voters, updates []*update, now int64) snapshot {
	read, oneSlice := unionOf(updates)
	read.MaxRows = wire.AtMost(read.MaxRows, c.cfg.PageRows)
	read.MaxBytes = wire.AtMost(read.MaxBytes, c.cfg.PageBytes)
	return snapshot{c: c, voters: v, read: read, now: now, oneSlice: oneSlice}
}

// unionOf returns one read for the slices of updates that may share an attempt, and whether these are all the same.
func unionOf(updates []*update) (union ReadRequest, same bool) {
	union, same = updates[0].read, true
	for _, u := range updates[1:] {
		same = same && sameSlice(&union, &u.read)
		union.MaxRows = wider(union.MaxRows, u.read.MaxRows)
		union.MaxBytes = wider(union.MaxBytes, u.read.MaxBytes)
	}
	if same {
		return union, true
	}
	var spans []record.Span
	for _, u := range updates {
		spans = append(spans, spansOf(&u.read)...)
	}
	return ReadRequest{Table: union.Table, Partition: union.Partition, Spans: joinSpans(spans)}, false
}

// wider is the larger of two limits, of which 0 is none.
func wider(a, b int) int {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

func sameSlice(a, b *ReadRequest) bool {
	return a.Reverse == b.Reverse && slices.EqualFunc(spansOf(a), spansOf(b), func(x, y record.Span) bool {
		return bytes.Equal(x.Start, y.Start) && bytes.Equal(x.End, y.End)
	})
}

// spansOf returns the parts of a partition that a read covers: sorted, disjoint and not empty.
func spansOf(q *ReadRequest) (spans []record.Span) {
	bounds := record.Span{Start: q.Start, End: q.End}
	if q.Spans == nil && !bounds.Empty() {
		return []record.Span{bounds}
	}
	for _, s := range q.Spans {
		if both := bounds.Both(s); !both.Empty() {
			spans = append(spans, both)
		}
	}
	return spans
}

// joinSpans sorts spans and joins those that meet. The result is not nil.
func joinSpans(spans []record.Span) []record.Span {
	slices.SortFunc(spans, func(a, b record.Span) int { return bytes.Compare(a.Start, b.Start) })
	joined := []record.Span{}
	for _, s := range spans {
		n := len(joined)
		if n == 0 || joined[n-1].End != nil && bytes.Compare(joined[n-1].End, s.Start) < 0 {
			joined = append(joined, s)
			continue
		}
		if last := &joined[n-1]; last.End != nil && (s.End == nil || bytes.Compare(s.End, last.End) > 0) {
			last.End = s.End
		}
	}
	return joined
}

// request asks for the rows that the snapshot does not have yet.
func (s *snapshot) request(phase cas.Phase, ballot hlc.Timestamp) *cas.Request {
	q := s.voters.request(phase, ballot)
	r := &q.Read
	r.Start, r.End, r.Spans, r.Reverse = s.read.Start, s.read.End, s.read.Spans, s.read.Reverse
	r.MaxRows, r.MaxBytes, r.Now = s.read.MaxRows, s.read.MaxBytes, s.now
	r.Tombstones = record.TombstonesInSlice
	if s.end == nil {
		return q
	}
	r.MaxRows = s.c.cfg.PageRows // the rows within the limit were deleted, and more may be
	if r.Reverse {
		r.End = s.end
	} else {
		r.Start = slices.Concat(s.end, []byte{0})
	}
	return q
}

// add merges a quorum's responses to the last request.
func (s *snapshot) add(votes []vote) error {
	var first cas.Partition
	s.end, s.replicas = nil, s.replicas[:0]
	for i := range votes {
		answer := &votes[i].Read
		rows, err := cas.FromSlice(answer.Head, answer.Rows)
		if err != nil {
			return err
		}
		s.replicas = append(s.replicas, votes[i].from)
		if answer.More {
			last := rows.Last(s.read.Reverse)
			if last == nil {
				return errors.New("coordinator: a replica announces more rows, but has sent none to resume from")
			}
			if s.covers(last) {
				s.end = last
			}
		}
		if i == 0 {
			first = rows
			s.bytes += len(answer.Rows)
		} else if first.Equal(rows) {
			continue
		}
		s.differs = s.differs || i > 0
		s.rows.Merge(rows)
	}
	return nil
}

// covers reports whether a quorum has answered for a suffix.
func (s *snapshot) covers(suffix []byte) bool {
	if s.end == nil {
		return true
	}
	order := bytes.Compare(suffix, s.end)
	return order == 0 || (order > 0) == s.read.Reverse
}

// coversAll reports whether a quorum has answered for all of some spans.
func (s *snapshot) coversAll(spans []record.Span) bool {
	if s.end == nil || len(spans) == 0 {
		return true
	}
	if s.read.Reverse {
		return s.covers(spans[0].Start)
	}
	end := spans[len(spans)-1].End
	return end != nil && s.covers(end)
}

// visibleRows is what one update sees of a snapshot.
type visibleRows struct {
	*ReadResult
	traces
	short bool // the snapshot ends before the slice or its limits do
}

// traces is what matters of rows that were read, whether they are visible or not.
type traces struct {
	newest  int64 // their largest timestamp, deletions too
	expires bool  // something of them expires so near to now that nodes may disagree on it
}

// trace adds a row to t.
func (s *snapshot) trace(t *traces, row *record.Row) {
	t.newest = max(t.newest, row.Newest())
	t.expires = t.expires || s.expiresSoon(row)
}

func (s *snapshot) decodeHead() (head record.Head, err error) {
	if len(s.rows.Head) == 0 {
		return head, nil
	}
	if err := record.DecodeHead(s.rows.Head, &head); err != nil {
		return head, fmt.Errorf("coordinator: a partition header: %w", err)
	}
	s.voters.table.Dropped.Strip(&head.Static)
	return head, nil
}

// decodeVisible decodes what is visible of a row, and reports whether the row exists. All of it goes into t.
func (s *snapshot) decodeVisible(head *record.Head, suffix, fragment []byte, row *record.Row, t *traces) (exists bool, err error) {
	if err := record.DecodeRow(fragment, row); err != nil {
		return false, fmt.Errorf("coordinator: a row: %w", err)
	}
	s.voters.table.Dropped.Strip(row)
	s.trace(t, row)
	retired := retiredIn(s.voters.table)
	return row.Visible(head.ShadowAt(suffix), s.now) && (retired == nil || !retired(suffix)), nil
}

// shedDead removes what is deleted or expired from the rows that a quorum has answered for, so that an
// attempt can page through any amount of it.
//
// No tombstone among them has anything left to hide: the pending proposal is merged by now, and later
// writes of the attempt get timestamps above s.shed. That would needlessly raise the timestamps of
// updates that read other rows, so it is only for a snapshot of one slice.
func (s *snapshot) shedDead() error {
	head, err := s.decodeHead()
	if err != nil {
		return err
	}
	var row record.Row
	s.bytes = 0
	return s.rows.Rewrite(func(suffix, fragment []byte) ([]byte, error) {
		if !s.covers(suffix) {
			return fragment, nil // the next page has it again, and counts it
		}
		if exists, err := s.decodeVisible(&head, suffix, fragment, &row, &s.shed); !exists {
			return nil, err
		}
		visible := row.Append(nil)
		s.bytes += record.EntrySize(suffix, visible)
		return visible, nil
	})
}

// visible returns the live rows of a slice, which the snapshot's read covers.
func (s *snapshot) visible(q *ReadRequest) (visibleRows, error) {
	v := visibleRows{ReadResult: &ReadResult{Now: s.now}, traces: s.shed}
	head, err := s.decodeHead()
	if err != nil {
		return v, err
	}
	s.trace(&v.traces, &head.Static)
	v.newest = max(v.newest, head.Newest())
	v.Static, v.Deleted = head.StaticAt(s.now), head.Ranges

	spans, size := spansOf(q), 0
	full := func() bool { return q.MaxRows > 0 && len(v.Rows) >= q.MaxRows || q.MaxBytes > 0 && size >= q.MaxBytes }
	for suffix, fragment := range s.rows.Rows(q.Reverse) {
		if !s.covers(suffix) {
			break
		}
		if within := record.SpansFrom(spans, suffix); len(within) == 0 || bytes.Compare(within[0].Start, suffix) > 0 {
			continue
		}
		if full() {
			v.More = true
			break
		}
		row := Row{Suffix: append([]byte{}, suffix...)}
		exists, err := s.decodeVisible(&head, suffix, fragment, &row.Row, &v.traces)
		if err != nil {
			return v, err
		}
		v.End = row.Suffix
		if exists {
			v.Rows = append(v.Rows, row)
			size += page.SizeOf(&row)
		}
	}
	if !v.More && !s.coversAll(spans) {
		v.More, v.short = true, !full()
	}
	v.Clock = s.c.SessionAfter(hlc.Timestamp(v.newest))
	return v, nil
}

// expiresSoon reports whether something of a row expires so near to now that the clock of
// another coordinator may be on the other side of it. A replica's clock may have followed one that is
// ahead by the maximum skew, and accepts times that are as far ahead again.
func (s *snapshot) expiresSoon(row *record.Row) bool {
	margin := int64(2*s.c.env.MaxSkew/time.Second) + 1
	near := func(ttl uint32, expiry int64) bool { return ttl > 0 && max(expiry-s.now, s.now-expiry) <= margin }
	return near(row.Liveness.TTL, row.Liveness.Expiry) ||
		slices.ContainsFunc(row.Cells, func(c record.Cell) bool { return near(c.TTL, c.Expiry) })
}

// readSettled is a serial read in one round, which writes nothing. It returns nil unless a quorum
// agrees on the rows and on a finished proposal, and has promised no ballot above that: an attempt
// that has such a promise may still take effect, and a read that has missed it must rule that out.
// The error is a timeout that has left no time for an attempt.
func (c *Coordinator) readSettled(ctx context.Context, u *update, v *voters) (*ReadResult, error) {
	if c.unfit() != nil {
		return nil, nil // its clock cannot judge what is expired
	}
	s := c.newSnapshot(v, []*update{u}, c.env.Clock.WithoutLead(c.env.Clock.Last()).Seconds())
	votes, err := c.poll(ctx, u.tracer, nil, v, s.request(cas.Inspect, 0))
	if isTimeout(err) && ctx.Err() != nil {
		return nil, u.explain(err)
	}
	if err != nil {
		return nil, nil // the attempt meets it again, and knows what to do about it
	}
	highest, unanimous := highestProposal(votes)
	s.now = max(s.now, c.env.Clock.WithoutLead(highest.Ballot).Seconds()) // what an attempt has found expired stays so
	unsettled := slices.ContainsFunc(votes, func(v vote) bool { return v.Changed || !v.state.Settled() })
	if unsettled || !unanimous || s.add(votes) != nil || s.differs {
		return nil, nil
	}
	rows, err := s.visible(&u.read)
	if err != nil || rows.expires || rows.short && rows.End == nil {
		return nil, nil
	}
	return rows.ReadResult, nil
}
