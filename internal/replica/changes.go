package replica

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// changesAtOnce is how many may ask at a time. It is at most half of the control calls that a node
// serves: however many clients follow events, the catalog and anti-entropy go on.
const changesAtOnce = 32

// Changes advances the watermark, and answers with the rows that were written in a period up to it.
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
	if q.Deletions {
		a.DeletionAge = r.deletions.age(q.Ranges, q.Prefix, r.started)
		return wire.Verdict{}
	}
	gaps := r.Quarantine.Reads()
	unreadable := q.Ranges.And(gaps.Ranges(&t.Shape))
	if id, found := unreadable.From(0); found {
		return wire.Verdict{Code: wire.Quarantined, Detail: fmt.Sprintf("range %d is in quarantine on this replica%s", id, lossAdvice)}
	}
	var err error
	if a.Mark, err = r.Watermark.advance(ctx, q.After, q.To); err != nil {
		return wire.VerdictFor(wire.Failed, err)
	}
	a.Delay = uint64(r.Watermark.delays.Longest(r.env.Clock.Last()))
	if a.Mark <= q.After {
		return wire.Verdict{}
	}
	var digester record.Digester
	digester.Reset()
	var entry []byte
	digestTime := func(timestamp int64) {
		entry = binary.BigEndian.AppendUint64(entry[:0], uint64(timestamp))
		digester.AddEnd(entry)
	}
	request := storage.ChangesRequest{
		Shape: &t.Shape, Ranges: q.Ranges, Partition: q.Partition, Prefix: q.Prefix, After: int64(q.After), To: int64(a.Mark), From: q.From,
		Appended: t.AppendOnly, MaxRows: wire.AtMost(q.MaxRows, r.cfg.MaxRows), MaxBytes: wire.AtMost(q.MaxBytes, r.cfg.MaxBytes),
		MaxLooked: r.cfg.MaxLooked, Now: q.Now, Floor: t.Floor, Index: r.Directory,
		HasHeads: func(id token.RangeID) bool { return r.Leaves.ranges[id].heads.Any(t.ID) },
		Earlier:  digestTime, Restricted: digestTime,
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
		return r.reads.failure("changes", t.ID, rangeAfter(&q.Ranges, s.Last), err)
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
