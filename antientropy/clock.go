package antientropy

import (
	"context"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// ceilingWait is how long a session waits for the clock's ceiling to be raised, which is one
// synced write.
const ceilingWait = time.Second

// waitingClock is a Clock that can wait at its ceiling: *hlc.Clock.
type waitingClock interface {
	Stamp(ctx context.Context) (hlc.Timestamp, error)
}

// accepting is the present on the scale of accept times, which follow a floor.
func accepting(clock Clock) time.Time {
	if floored, ok := clock.(interface{ Accepting() hlc.Timestamp }); ok {
		return floored.Accepting().Time()
	}
	return clock.Physical()
}

// acceptTime is the accept time of rows that are about to be pulled. A message from a peer whose
// clock is ahead can push this clock to its ceiling for a moment. A session that failed for that
// would hold up a topology change until the roots are compared again.
func acceptTime(ctx context.Context, clock Clock) (hlc.Timestamp, error) {
	now, err := clock.Begin()
	waiting, canWait := clock.(waitingClock)
	if !errors.Is(err, hlc.ErrCeiling) || !canWait {
		return now, err
	}
	ctx, cancel := context.WithTimeout(ctx, ceilingWait)
	defer cancel()
	if _, err := waiting.Stamp(ctx); err != nil {
		return 0, err
	}
	return clock.Begin()
}
