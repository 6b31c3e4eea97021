package replica

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/late"
	"github.com/dunlindb/dunlin/storage"
)

// closeBehind is how far the watermark stays behind the replica's own clock: one reader with a wrong
// clock must not make appends late.
const closeBehind = hlc.Timestamp(100 * time.Millisecond / time.Microsecond)

// Watermark is the ingest time (record.PlaceColumn) up to which the replica no longer acknowledges appends.
// It lets tails be sure that they have read all up to a time:
//
//   - A replica raises it before it reads. What clients append at or below it from then on is stored, and
//     answered with Late, so that nobody counts it.
//   - After a start, it is the clock's ceiling that was found. It never passes the ceiling, so nothing else
//     has to be stored.
//   - A replica that becomes equal with another one inherits its watermark.
//
// Its methods are safe for concurrent use.
type Watermark struct {
	engine *storage.Engine
	clock  *hlc.Clock // may be nil
	leaves *Leaves

	closing    contextMutex
	past       atomic.Pointer[late.Past] // that every committer has
	committers []late.Past               // an element belongs to the committer's goroutine
	delays     hlc.Longest               // of appends, from their stamp to here
}

func newWatermark(env *Env, leaves *Leaves) *Watermark {
	w := &Watermark{
		engine: env.Engine, clock: env.Clock, leaves: leaves,
		closing: newContextMutex(), committers: make([]late.Past, env.Engine.Committers()),
	}
	w.past.Store(&late.Past{})
	return w
}

// Closed is up to when appends come too late here.
func (w *Watermark) Closed() hlc.Timestamp { return w.past.Load().Closed() }

// advance raises the watermark to a time, or to an earlier one, which it returns. All that
// counts up to it can be read then, by a reader of the times after another.
func (w *Watermark) advance(ctx context.Context, after, to hlc.Timestamp) (hlc.Timestamp, error) {
	if w.clock == nil {
		return 0, errors.New("replica: no clock to advance the watermark with")
	}
	to = min(to, w.clock.Last()-closeBehind, w.clock.Ceiling())
	// If the machine's clock is set back a little, what is appended must not come too late.
	if err := w.clock.Observe(to); err != nil {
		return 0, fmt.Errorf("replica: advance the watermark: %w", err)
	}
	return to, w.closeTo(ctx, after, to)
}

// Inherit closes what another replica has closed, with which this one has become equal.
func (w *Watermark) Inherit(ctx context.Context, closed hlc.Timestamp) error {
	if w.past.Load().Covers(0, closed) || w.clock == nil {
		return nil
	}
	if w.clock.Ceiling() < closed {
		if err := w.clock.Observe(closed); err != nil {
			return fmt.Errorf("replica: inherit the watermark: %w", err)
		}
		if _, err := w.clock.Stamp(ctx); err != nil { // above it, and so is the ceiling
			return fmt.Errorf("replica: inherit the watermark: %w", err)
		}
	}
	return w.closeTo(ctx, 0, closed)
}

// closeTo has the committers answer with Late what is appended with ingest times up to a time. Of those
// after another time, which a tail is about to read, they note what arrives from now on (package late).
func (w *Watermark) closeTo(ctx context.Context, after, to hlc.Timestamp) error {
	if w.past.Load().Covers(after, to) {
		return nil
	}
	if err := w.closing.lock(ctx); err != nil {
		return fmt.Errorf("replica: advance the watermark: %w", err)
	}
	defer w.closing.unlock()
	if w.past.Load().Covers(after, to) { // another reader's doing
		return nil
	}
	next := w.past.Load().Read(after, to)
	for i := range w.committers {
		raise := func() { w.committers[i] = next }
		err := w.leaves.stage(ctx, i, func(*storage.Batch, *leafTracker) { raise() })
		// The watermark is only in memory, so neither tails nor a start need room in the queue or on the disk.
		if errors.Is(err, storage.ErrOverloaded) || errors.As(err, new(*storage.DiskFullError)) {
			err = w.engine.Between(ctx, i, func() error { raise(); return nil })
		}
		if err != nil {
			return fmt.Errorf("replica: advance the watermark: %w", err)
		}
	}
	w.past.Store(&next)
	return nil
}

// Reopen opens again what lies ahead of the clock. That was closed by a wrong time, from which
// the clock has gone back: all appends would be late until it comes, and after each start.
func (w *Watermark) Reopen(ctx context.Context) error {
	if w.clock == nil || w.Closed() <= w.clock.Last() {
		return nil
	}
	if err := w.closing.lock(ctx); err != nil {
		return fmt.Errorf("replica: lower the watermark: %w", err)
	}
	defer w.closing.unlock()
	next := late.UpTo(w.clock.Last())
	w.past.Store(&next) // first, so that readers close again what is open soon
	for i := range w.committers {
		err := w.engine.Between(ctx, i, func() error { w.committers[i] = next; return nil })
		if err != nil {
			return fmt.Errorf("replica: lower the watermark: %w", err)
		}
	}
	return nil
}

// noteAppend looks at a group that clients append to: how long it took to come, and whether it is late.
func (w *Watermark) noteAppend(ingested, closed hlc.Timestamp) (isLate bool) {
	if ingested == 0 || w.clock == nil {
		return false
	}
	now := w.clock.Last()
	w.delays.Note(now, now-ingested)
	return ingested <= closed
}
