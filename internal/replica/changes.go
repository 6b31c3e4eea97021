package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/late"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Readers follow tables by the places of their rows (record.PlaceColumn). This is how a replica
// lets them be sure of the past:
//
//   - It closes the past up to a time before it reads: what clients append at such a place from
//     then on is stored, and answered with Late, so that nobody counts it.
//   - After a start, all is closed up to the clock's ceiling that was found. As nothing above the
//     ceiling is ever closed, nothing else has to be kept.
//   - Who becomes equal with another replica closes what that one has closed.

// closeBehind is how far a replica stays behind its own clock when it closes the past: one
// reader with a wrong clock must not make appends late.
const closeBehind = hlc.Timestamp(100 * time.Millisecond / time.Microsecond)

// changesAtOnce is how many may ask at a time. It is at most half of the control calls that a node
// serves: however many clients follow events, the catalog and anti-entropy go on.
const changesAtOnce = 32

// Closed is up to when appends come too late here.
func (r *Replica) Closed() hlc.Timestamp { return r.past.Load().Closed() }

// closePast closes the past up to a time, or to an earlier one, which it returns. All that
// counts at such places can be read then, by a reader of the times after another.
func (r *Replica) closePast(ctx context.Context, after, to hlc.Timestamp) (hlc.Timestamp, error) {
	if r.env.Clock == nil {
		return 0, errors.New("replica: no clock to advance the watermark with")
	}
	to = min(to, r.env.Clock.Last()-closeBehind, r.env.Clock.Ceiling())
	// If the machine's clock is set back a little, what is appended must not come too late.
	if err := r.env.Clock.Observe(to); err != nil {
		return 0, fmt.Errorf("replica: advance the watermark: %w", err)
	}
	return to, r.closeTo(ctx, after, to)
}

// Inherit closes what another replica has closed, with which this one has become equal.
func (r *Replica) Inherit(ctx context.Context, closed hlc.Timestamp) error {
	if r.past.Load().Covers(0, closed) || r.env.Clock == nil {
		return nil
	}
	if r.env.Clock.Ceiling() < closed {
		if err := r.env.Clock.Observe(closed); err != nil {
			return fmt.Errorf("replica: inherit the watermark: %w", err)
		}
		if _, err := r.env.Clock.Stamp(ctx); err != nil { // above it, and so is the ceiling
			return fmt.Errorf("replica: inherit the watermark: %w", err)
		}
	}
	return r.closeTo(ctx, 0, closed)
}

// closeTo has the committers answer with Late what is appended at places up to a time. Of those
// after another time, which a tail is about to read, they note what arrives from now on (package late).
func (r *Replica) closeTo(ctx context.Context, after, to hlc.Timestamp) error {
	if r.past.Load().Covers(after, to) {
		return nil
	}
	if err := r.closing.lock(ctx); err != nil {
		return fmt.Errorf("replica: advance the watermark: %w", err)
	}
	defer r.closing.unlock()
	if r.past.Load().Covers(after, to) { // another reader's doing
		return nil
	}
	next := r.past.Load().Read(after, to)
	for i := range r.committers {
		raise := func() { r.committers[i].past = next }
		err := r.Leaves.stage(ctx, i, func(*storage.Batch, *leafTracker) { raise() })
		// The watermark is only in memory, so neither tails nor a start need room in the queue or on the disk.
		if errors.Is(err, storage.ErrOverloaded) || errors.As(err, new(*storage.DiskFullError)) {
			err = r.engine.Between(ctx, i, func() error { raise(); return nil })
		}
		if err != nil {
			return fmt.Errorf("replica: advance the watermark: %w", err)
		}
	}
	r.past.Store(&next)
	return nil
}

// Reopen opens again what lies ahead of the clock. That was closed by a wrong time, from which
// the clock has gone back: all appends would be late until it comes, and after each start.
func (r *Replica) Reopen(ctx context.Context) error {
	if r.env.Clock == nil || r.Closed() <= r.env.Clock.Last() {
		return nil
	}
	if err := r.closing.lock(ctx); err != nil {
		return fmt.Errorf("replica: lower the watermark: %w", err)
	}
	defer r.closing.unlock()
	next := late.UpTo(r.env.Clock.Last())
	r.past.Store(&next) // first, so that readers close again what is open soon
	for i := range r.committers {
		err := r.engine.Between(ctx, i, func() error { r.committers[i].past = next; return nil })
		if err != nil {
			return fmt.Errorf("replica: lower the watermark: %w", err)
		}
	}
	return nil
}

// arrived looks at a group that clients append to: how long it took to come, and whether it is late.
func (r *Replica) arrived(place, closed hlc.Timestamp) (isLate bool) {
	if place == 0 || r.env.Clock == nil {
		return false
	}
	now := r.env.Clock.Last()
	r.delays.Note(now, now-place)
	return place <= closed
}

// Changes closes the past, and answers with the rows that were written in a slice of it.
func (r *Replica) Changes(ctx context.Context, from ring.NodeID, q *wire.ChangesRequest) wire.ChangesAnswer {
	start := time.Now()
	a := wire.ChangesAnswer{}
	defer r.following.Add(-1)
	if r.following.Add(1) > changesAtOnce {
		a.Verdict = wire.Verdict{Code: wire.Overloaded, Detail: "too many concurrent tail requests"}
	} else {
		panics.Recoverable(func() { a.Verdict = r.changes(ctx, from, q, &a) })
	}
	r.metrics.changes.Observe(time.Since(start).Seconds())
	if a.Verdict.Code != wire.OK {
		r.metrics.refusedReads.WithLabelValues(a.Verdict.Code.String()).Inc()
		return wire.ChangesAnswer{Verdict: a.Verdict}
	}
	return a
}

func (r *Replica) changes(ctx context.Context, from ring.NodeID, q *wire.ChangesRequest, a *wire.ChangesAnswer) wire.Verdict {
	// The watermark cannot pass the clock's ceiling, and the lowest one holds back the whole tail.
	if verdict := r.env.stalled(); verdict.Code != wire.OK {
		return verdict
	}
	t, verdict := r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	if verdict.Code != wire.OK {
		return verdict
	}
	gaps := r.Quarantine.Reads()
	unreadable := q.Ranges.And(gaps.Ranges(&t.Shape))
	if id, found := unreadable.From(0); found {
		return wire.Verdict{Code: wire.Quarantined, Detail: fmt.Sprintf("range %d is in quarantine on this replica%s", id, lossAdvice)}
	}
	var err error
	if a.Mark, err = r.closePast(ctx, q.After, q.To); err != nil {
		return wire.VerdictFor(wire.Failed, err)
	}
	a.Delay = uint64(r.delays.Longest(r.env.Clock.Last()))
	if a.Mark <= q.After {
		return wire.Verdict{}
	}
	var digester record.Digester
	digester.Reset()
	var entry []byte
	request := storage.ChangesRequest{
		Shape: &t.Shape, Ranges: q.Ranges, Partition: q.Partition, Prefix: q.Prefix, After: int64(q.After), To: int64(a.Mark), From: q.From,
		Appended: t.AppendOnly, MaxRows: wire.AtMost(q.MaxRows, r.cfg.MaxRows), MaxBytes: wire.AtMost(q.MaxBytes, r.cfg.MaxBytes),
		MaxLooked: r.cfg.MaxLooked, Now: q.Now, Floor: t.Floor, Index: r.directory,
		HasHeads: func(id token.RangeID) bool { return r.Leaves.ranges[id].heads.Any(t.ID) },
		Restricted: func(timestamp int64) {
			entry = binary.BigEndian.AppendUint64(entry[:0], uint64(timestamp))
			digester.AddEnd(entry)
		},
		Take: func(key, fragment []byte, place int64) {
			entry = binary.BigEndian.AppendUint64(append(entry[:0], key...), uint64(place))
			digester.AddEnd(entry)
			if !q.Digest {
				a.Rows = record.AppendEntry(a.Rows, key, fragment)
			}
		},
	}
	s, err := r.engine.Changes(ctx, &request)
	r.metrics.lookedRows.Add(float64(s.Looked))
	r.metrics.readRows.Add(float64(s.Rows))
	if err != nil {
		return r.failure("changes", t.ID, rangeAfter(&q.Ranges, s.Last), err)
	}
	if r.Quarantine.Reads() != gaps {
		return wire.Verdict{Code: wire.Quarantined, Detail: "damaged data may have been dropped during the read"}
	}
	a.Digest, a.Last, a.More = digester.Sum(), s.Last, s.More
	// A range may have moved away, or the table was dropped, and the data with it, meanwhile.
	_, verdict = r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	return verdict
}

// rangeAfter is the range in which a walk went on from a key.
func rangeAfter(all *token.Set, last []byte) token.RangeID {
	if t, ok := record.KeyToken(last); ok {
		return t.Range()
	}
	for id := range all.All() {
		return id
	}
	return 0
}
