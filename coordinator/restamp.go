package coordinator

import (
	"context"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// An ordered write wins against every write that one of its acknowledging replicas had acknowledged before,
// whatever the clocks do (ADR 99). The acknowledgements name the rows that have something newer. Those rows are
// written once more, above all that was named. That second round needs no check: what is newer than it
// began after this write did.

// KeepTimestamps exempts the rows from a number on from WriteOptions.Ordered, because the client has chosen
// their timestamps. It is for before Commit.
func (w *Write) KeepTimestamps(from int) {
	for i := from; i < len(w.rows); i++ {
		w.rows[i].ordered = false
	}
}

// newerRows is what acknowledgements have named. A map that a result refers to is never changed.
type newerRows map[wire.RowID]hlc.Timestamp

// with returns the rows that either names.
func (n newerRows) with(named wire.Newer) newerRows {
	both := make(newerRows, len(n))
	for id, timestamp := range n {
		both[id] = timestamp
	}
	for id, timestamp := range named.All() {
		both[id] = max(both[id], timestamp)
	}
	return both
}

// superseded returns the newer timestamp of each ordered row that has reached its level, by row number.
func (w *Write) superseded() (newer map[int]hlc.Timestamp) {
	named := false
	for i := range w.result.groups {
		named = named || w.result.groups[i].newer != nil
	}
	if !named {
		return nil
	}
	newer = map[int]hlc.Timestamp{}
	for i := range w.rows {
		r := &w.rows[i]
		g := &w.result.groups[r.group]
		if !r.ordered || g.Err != nil {
			continue
		}
		id := wire.RowIDOf(w.added[r.key[0]:r.key[1]])
		if timestamp := max(g.newer[id], g.newer[wire.AllRows]); timestamp > 0 {
			newer[i] = timestamp
		}
	}
	return newer
}

// overtake ends an ordered write whose first round is over. It writes the superseded rows again, or reports
// them if only the client may raise their timestamp.
func (w *Write) overtake(ctx context.Context) {
	newer := w.superseded()
	if len(newer) == 0 {
		return
	}
	w.c.metrics.superseded.Inc()
	if w.clientStamped {
		w.result.superseded = newer
		return
	}
	if w.logged && w.result.Err() != nil {
		return // the batch has failed, and a part of it must not get another timestamp
	}
	var greatest hlc.Timestamp
	for _, timestamp := range newer {
		greatest = max(greatest, timestamp)
	}
	numbers := w.rowsAround(newer)
	if err := w.writeAbove(ctx, numbers, greatest); err != nil {
		w.result.groups = append(w.result.groups, GroupResult{Err: mayBeApplied(err)})
		for _, i := range numbers {
			w.rows[i].group = int32(len(w.result.groups) - 1)
		}
	}
}

// rowsAround returns the numbers of the rows that must keep one timestamp with some superseded ones: those of
// the same mutation, or of the whole logged batch. Otherwise two concurrent batches could each win a part.
func (w *Write) rowsAround(newer map[int]hlc.Timestamp) (numbers []int) {
	mutations := map[token.Token]bool{}
	for i := range newer {
		mutations[w.rows[i].token] = w.terms.whole
	}
	for i := range w.rows {
		r := &w.rows[i]
		together := newer[i] > 0 || mutations[r.token] || w.logged
		if together && r.ordered && w.result.groups[r.group].Err == nil {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// A second round begins some microseconds above a newer timestamp. Concurrent writes that have heard of the
// same timestamp would otherwise tie, and be merged cell by cell. These limit that spread.
const (
	tieSpreadMin = 61 // a prime, because a clock may tick in round steps
	tieSpreadMax = 1 << 10
)

// timestampAbove returns the timestamp of a second round. It never moves the clock: the newer timestamp may
// come from a clock that was wrong.
//
// The spread is less than the first round took. Otherwise the timestamp of a busy row would outrun the clocks.
func timestampAbove(newer, now hlc.Timestamp, firstRound time.Duration) (hlc.Timestamp, error) {
	switch {
	case now > newer:
		return now, nil
	case newer > math.MaxInt64/2:
		return 0, errLastTimestamp
	}
	spread := min(max(firstRound.Microseconds()/2, tieSpreadMin), tieSpreadMax)
	return newer + 1 + now%hlc.Timestamp(spread), nil
}

// writeAbove writes some rows again, with timestamps above a newer one, and makes that their result.
func (w *Write) writeAbove(ctx context.Context, numbers []int, newer hlc.Timestamp) error {
	ctx, cancel := context.WithDeadline(ctx, w.deadline)
	defer cancel()
	// A caller that has stopped waiting may have moved on, and its next write must not lose to this one.
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-w.callerGone:
		return context.Canceled
	default:
	}
	now, err := w.c.now(ctx, w.deadline)
	if err != nil {
		return err
	}
	timestamp, err := timestampAbove(newer, now, time.Since(w.start))
	if err != nil {
		return err
	}
	again := w.another(w.terms.view)
	defer again.Release()
	again.internal, again.timestamp = true, timestamp
	again.terms.restamped = true
	if err := w.copyLater(again, numbers, timestamp-w.timestamp); err != nil {
		return err
	}
	// A tail may have passed the first ingest time while a tombstone hid the event.
	if err := again.placeAnew(ctx); err != nil {
		return err
	}
	commit := w.c.Commit
	if w.logged {
		commit = w.c.CommitLogged
	}
	result, err := commit(ctx, again)
	if err != nil {
		return err
	}
	for i := range result.groups {
		g := &result.groups[i]
		g.restamped = timestamp
		if g.Err != nil {
			g.Err = mayBeApplied(g.Err) // the first round is stored, and may have had a part of its effect
		}
	}
	w.takeResults(result, numbers)
	w.place = again.place
	return nil
}

// copyLater adds some rows to another write. All their timestamps move by the same amount, so that their
// order stays. None is below the write's own, except that of a tombstone which clears a collection.
func (w *Write) copyLater(again *Write, numbers []int, by hlc.Timestamp) error {
	var later []byte
	for _, i := range numbers {
		r := &w.rows[i]
		key, fragment, _, _ := record.NextEntry(w.added[r.start:r.end]) // addRow has made it
		space, _ := record.KeySpace(key)
		var err error
		if later, err = record.AppendLater(later[:0], space, fragment, int64(by)); err != nil {
			return err
		}
		again.addRow(w.terms.view.Table(r.table), r.token, key, later)
	}
	return nil
}
