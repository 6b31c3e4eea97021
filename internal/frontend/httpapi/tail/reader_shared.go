package tail

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// sharedState is a reader's position in its follower's log.
type sharedState struct {
	next uint64        // the number of the batch that continues the last one
	mark hlc.Timestamp // of the last batch
	// ranges are those that can use the current slice: the reader has all their events from before
	// the slice and from its earlier batches. A range that drops out keeps its place in the cursor,
	// and catches up alone when the next slice begins.
	ranges token.Set
}

// take sends what the client wants of a batch of the log.
func (d *reader) take(ctx context.Context, b *batch) error {
	if b.epoch != d.epoch {
		d.followSource()
	}
	if b.first && b.epoch == d.epoch {
		// This also finishes the slice before, if the reader dropped out or the follower failed in it.
		if err := d.catchUp(ctx, d.ranges.And(b.ranges), b.after, b.after); err != nil || d.done {
			return err
		}
	}
	if b.first {
		d.resumedAt = d.cursor.High()
	}
	ranges, last := d.usable(b), b.last
	isSorted := b.order != byKey
	if d.breaksOrder(b, ranges) {
		ranges = token.Set{} // the reader gets these events alone, when the next slice begins
	}
	d.shared = sharedState{next: b.number + 1, mark: b.mark, ranges: ranges}
	if !ranges.Empty() {
		if err := d.deliverLogged(ctx, b); err != nil || d.done {
			return err
		}
	}
	if last && b.epoch == d.epoch {
		d.cursor.Move(d.shared.ranges, d.shared.mark)
		d.closed = max(d.closed, d.shared.mark)
	}
	// Without Batch, the watermark of pages by key waits for the slice's end, where the cursor is just a time.
	return d.endPage(ctx, last || isSorted || d.q.Batch > 0)
}

// deliverLogged is deliver for a batch of the log. If the batch is stale or its file is gone, the reader has
// fallen off the log.
func (d *reader) deliverLogged(ctx context.Context, b *batch) error {
	if d.isStale(ctx, b) {
		d.shared.ranges = token.Set{}
		return ctx.Err()
	}
	if b.filed != nil {
		d.out.reserved = int(b.filed.memory) + 2*b.filed.rest.Size
		defer func() { d.out.reserved = 0 }()
		if err := d.out.hold(ctx, 0); err != nil {
			return err
		}
		loaded, err := b.load()
		if err != nil {
			d.shared.ranges = token.Set{}
			return nil
		}
		b = loaded
	}
	return d.deliver(ctx, b, d.shared.ranges)
}

// checkSilence asks the source whether this node still serves tails, if the log has long had no batch. A
// follower that hangs in a temporary file cannot, and periodic watermarks would keep the client here.
func (d *reader) checkSilence(ctx context.Context) error {
	if time.Since(d.heard) < sliceTimeout {
		return nil
	}
	d.heard = time.Now()
	noRanges := coordinator.ChangesRequest{Level: d.q.Level} // so no replica is asked
	if _, _, err := d.t.fetch(ctx, &noRanges); endsReaders(err) {
		return err
	}
	return nil
}

// isStale reports whether a batch of the log may have an event that was deleted since it was read. A reader
// asks when it resumes, and then while it lags by checkInterval. So one that keeps up never does.
func (d *reader) isStale(ctx context.Context, b *batch) bool {
	if len(b.lines) == 0 && b.filed == nil {
		return false
	}
	resumes := d.answer.Asked.IsZero() && b.origin.At.Before(d.started)
	unchecked := min(time.Since(b.origin.At), time.Since(d.answer.Asked))
	if resumes || unchecked >= checkInterval(b.took) {
		d.answer = d.askDeletions(ctx, d.ranges)
	}
	return d.answer.Outdates(b.origin)
}

// breaksOrder reports whether a batch's events of some ranges could come before earlier events of the
// reader's other ranges. A follower's slice lacks the ranges that it has only begun to follow.
func (d *reader) breaksOrder(b *batch, usable token.Set) bool {
	if d.cursor.ByTime {
		return b.order == byKey || usable != d.ranges
	}
	if !b.first || b.order == byKey {
		return false
	}
	stalled := b.stalled.Or(d.standing.ranges()).Or(d.alone.stalled)
	return !d.cursor.Before(b.mark).Without(b.ranges).Without(stalled).Empty()
}

// usable returns the ranges for which a batch continues exactly where the cursor is.
func (d *reader) usable(b *batch) token.Set {
	ranges := d.shared.ranges
	switch {
	case b.epoch != d.epoch:
		// The batch is of another table, or lacks events that have returned since.
		return token.Set{}
	case b.first:
		// Ranges that have stalled while catching up would leave a gap. Those beyond the slice have
		// nothing to gain, and so a reader that has just joined passes over the old log quickly.
		ranges = d.cursor.Before(b.mark).Without(d.cursor.Before(b.after)).Without(d.cursor.Halves())
	case b.number != d.shared.next:
		// The reader was slow, and the log has dropped batches that it lacks.
		ranges = token.Set{}
	case b.mark != d.shared.mark:
		// The slice now ends earlier, but ranges that got events must finish it at its first end.
		ranges = ranges.Without(d.cursor.Halves())
	}
	return ranges.And(b.ranges)
}
