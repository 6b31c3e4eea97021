package replica

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/index"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Scan walks ranges of a table in the order of tokens, and answers with what passes the
// request's sieve. All of a range is of one moment.
func (r *Replica) Scan(ctx context.Context, from ring.NodeID, q *wire.ScanRequest) wire.ScanAnswer {
	start := time.Now()
	growStack(false)
	var a *wire.ScanAnswer
	var verdict wire.Verdict
	panics.Recoverable(func() { a, verdict = r.scan(ctx, from, q) })
	r.metrics.scan.Observe(time.Since(start).Seconds())
	if verdict.Code != wire.OK {
		r.metrics.refusedReads.WithLabelValues(verdict.Code.String()).Inc()
		return wire.ScanAnswer{Verdict: verdict}
	}
	return *a
}

func (r *Replica) scan(ctx context.Context, from ring.NodeID, q *wire.ScanRequest) (*wire.ScanAnswer, wire.Verdict) {
	t, verdict := r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	if verdict.Code != wire.OK {
		return nil, verdict
	}
	if len(q.SumWindows) > 0 {
		return r.sumWindows(ctx, from, t, q)
	}
	limit := wire.ScanCost{
		Rows: wire.AtMost(q.Limit.Rows, r.cfg.MaxRows), Bytes: wire.AtMost(q.Limit.Bytes, r.cfg.MaxBytes), Looks: wire.AtMost(q.Limit.Looks, r.cfg.MaxLooked),
	}
	var s *sieve.Sieve
	var gaps storage.Gaps
	err := r.reads.withGaps(&gaps, func() error {
		s = sieve.New(t, q, limit)
		return r.filterRanges(ctx, t, q, gaps.Ranges(&t.Shape), s)
	})
	r.metrics.lookedRows.Add(float64(s.Cost.Looks))
	if errors.Is(err, index.ErrBusy) {
		return nil, wire.Verdict{Code: wire.Overloaded, Detail: err.Error()}
	}
	if err != nil {
		return nil, r.reads.failure("scan", t.ID, failedAt(err, s.Reached()).Range(), err)
	}
	r.metrics.readRows.Add(float64(s.Cost.Rows))
	// A range may have moved away, or the table was dropped, and the data with it, meanwhile.
	_, verdict = r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	return &s.Answer, verdict
}

// filterRanges walks the stretches between the ranges that cannot be read, each by itself: a cursor
// must not come by a gap, also of a range that is not asked about.
func (r *Replica) filterRanges(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, unread token.Set, s *sieve.Sieve) error {
	s.Answer.Missing = q.Ranges.And(unread)
	walk := storage.ScanRequest{Shape: &t.Shape, Ranges: q.Ranges.Without(unread), Floor: t.Floor, SkipWindows: q.SkipWindows, Dropped: t.Dropped}
	if n := len(q.Spans); n > 0 {
		walk.Span = record.Span{Start: q.Spans[0].Start, End: q.Spans[n-1].End}
	}
	for id, ok := walk.Ranges.From(q.First.Range()); ok && !s.Stopped(); id, ok = walk.Ranges.From(walk.Last.Range() + 1) {
		walk.First, walk.Last, walk.From = max(q.First, id.First()), q.Last, nil
		if gap, ok := unread.From(id); ok {
			walk.Last = min(q.Last, gap.First()-1)
		}
		if walk.First > walk.Last {
			break
		}
		if walk.First == token.Of(q.After.Partition) {
			walk.From = q.After.Partition
		}
		if err := r.filterStretch(ctx, t, q, walk, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *Replica) filterStretch(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest, s *sieve.Sieve) (err error) {
	scanner, err := r.openSource(ctx, t, q, walk)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(scanner.Close(), err) }()
	return s.Sift(ctx, scanner)
}
