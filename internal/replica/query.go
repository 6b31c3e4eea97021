package replica

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

const (
	// queryRoundTime ends a leader's scan whose rows are costly: on a cold disk, or with slow patterns.
	queryRoundTime = 50 * time.Millisecond
	// clockWork is the work between two readings of the clock.
	clockWork = 512
	// cheapProgramSize is the logql.Program.Size beyond which the clock is read more often.
	cheapProgramSize = 32
)

// Query serves a call of a query's round. The error is a *wire.Error.
func (r *Replica) Query(ctx context.Context, from ring.NodeID, call *round.Call) (round.Reply, error) {
	var reply round.Reply
	var verdict wire.Verdict
	panics.Recoverable(func() { reply, verdict = r.query(ctx, from, call) })
	if verdict.Code != wire.OK {
		r.metrics.refusedReads.WithLabelValues(verdict.Code.String()).Inc()
		return round.Reply{}, verdict.Err()
	}
	return reply, nil
}

func (r *Replica) query(ctx context.Context, from ring.NodeID, call *round.Call) (reply round.Reply, verdict wire.Verdict) {
	t, verdict := r.admitAll(ctx, from, call.Version, call.Table, &call.Ranges)
	if verdict.Code != wire.OK {
		return reply, verdict
	}
	span, err := call.Span.Suffixes(&t.Shape)
	if err != nil {
		return reply, wire.Verdict{Code: wire.Failed, Detail: err.Error()}
	}
	if call.Role == round.Report {
		return r.Sums.reportMarks(t, call), verdict
	}
	lease := r.queries.enter(ctx)
	if lease == nil {
		return round.Reply{Crowded: true}, verdict
	}
	defer lease.Close()

	start := time.Now()
	var gaps storage.Gaps
	var waited time.Duration // for requests, which is no work
	err = r.reads.withGaps(&gaps, func() (err error) {
		reply = round.Reply{Damaged: call.Ranges.And(gaps.RangesWithin(&t.Shape, span))}
		switch {
		case !reply.Damaged.Empty():
		case call.Role == round.Fetch:
			reply.Rows, err = r.fetch(ctx, t, call.Keys)
		case len(call.Marks) > 0:
			reply, waited, err = r.searchByMarks(ctx, t, call, span)
		default:
			reply, waited, err = r.search(ctx, t, call, span)
		}
		return err
	})
	busy := time.Since(start) - waited
	reply.Pause = r.queries.charge(busy, r.engine.WritesWait())
	r.metrics.queryBusy.Add(busy.Seconds())
	r.metrics.queryRows.Add(float64(reply.Examined + reply.Skipped))
	if err != nil {
		return reply, r.reads.failure("query", t.ID, failedAt(err, storage.SearchFailedAt(err)).Range(), err)
	}
	// A range may have moved away meanwhile, and its rows with it.
	_, verdict = r.admitAll(ctx, from, call.Version, call.Table, &call.Ranges)
	return reply, verdict
}

// searchByMarks is search for a leader that may need no followers. The baselines are read before the
// scan begins, so the scan sees all that they cover.
func (r *Replica) searchByMarks(ctx context.Context, t *schema.TableView, call *round.Call, span record.Span) (round.Reply, time.Duration, error) {
	behind := r.Sums.uncovered(call)
	if round.WorthDividing(behind, call.Ranges) {
		return round.Reply{Behind: behind}, 0, nil
	}
	if !behind.Empty() {
		return r.search(ctx, t, call, span)
	}
	alone := *call
	alone.Role = round.Alone
	reply, waited, err := r.search(ctx, t, &alone, span)
	reply.Confirmed = true
	return reply, waited, err
}

func (r *Replica) queryLimits() round.Limits {
	limits := round.DefaultLimits()
	limits.Work = min(limits.Work, r.cfg.MaxLooked)
	limits.Bytes = min(limits.Bytes, r.cfg.MaxBytes)
	limits.Matches = min(limits.Matches, r.cfg.MaxRows)
	return limits
}

func (r *Replica) search(ctx context.Context, t *schema.TableView, call *round.Call, span record.Span) (_ round.Reply, waited time.Duration, _ error) {
	collector, err := round.NewCollector(call, &t.Shape, r.queryLimits())
	if err != nil {
		return round.Reply{}, 0, err
	}
	program := collector.Program()
	program.InterruptOn(ctx.Done())
	q := storage.SearchRequest{
		Shape: &t.Shape, Ranges: call.Ranges, Span: span, Floor: t.Floor,
		Backward: call.Backward, From: call.From, Until: call.Until, WordSet: program.WordSet(),
	}
	if len(call.Streams.Prefixes) == 0 {
		q.Partitions = append([]string{}, call.Streams.Names...)
	}
	every := max(clockWork/max(program.Size()/cheapProgramSize, 1), 1)
	timed := &timedCollector{Collector: collector, limit: queryRoundTime, every: every, nextReading: every}
	if call.Role == round.Follower {
		timed.limit *= round.FollowerSlack
	}
	found, err := r.engine.Search(ctx, &q, timed)
	reply := collector.Reply()
	reply.End = found.End
	reply.Statistics = round.Statistics{Examined: found.Examined, Skipped: found.Skipped, Reached: found.Reached}
	return reply, found.Waited, cmp.Or(err, ctx.Err()) // an interrupted program has no valid result
}

// timedCollector adds a limit of time. The time begins after the first rows: each round opens all
// runs again, and if that used up the time, the query would hardly advance.
type timedCollector struct {
	*round.Collector
	limit              time.Duration
	start              time.Time
	every, nextReading int // in units of work
}

// Full implements storage.SearchVisitor.
func (c *timedCollector) Full(work int) bool {
	if work < c.nextReading {
		return c.Collector.Full(work)
	}
	c.nextReading = work + c.every
	if c.start.IsZero() {
		c.start = time.Now()
	}
	return time.Since(c.start) >= c.limit || c.Collector.Full(work)
}

// fetch reads the rows of the first keys, up to the limits of a round.
func (r *Replica) fetch(ctx context.Context, t *schema.TableView, keys [][]byte) (rows []round.Stored, err error) {
	room, start := r.queryLimits().Bytes, time.Now()
	err = r.engine.Lookup(ctx, keys, t.Floor, func(fragment []byte, shadow int64) (more bool) {
		rows = append(rows, round.Stored{Shadow: shadow, Fragment: bytes.Clone(fragment)})
		room -= len(fragment)
		return room > 0 && time.Since(start) < queryRoundTime
	})
	return rows, err
}
