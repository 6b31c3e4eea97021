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

// acceptTime is the accept time of rows that are about to be pulled. A message from a peer whose
// clock is ahead can push this clock to its ceiling for a moment. A session that failed for that
// would hold up a topology change until the roots are compared again.
func acceptTime(ctx context.Context, clock Clock) (hlc.Timestamp, error) {
	now, err := clock.Begin()
	if !errors.Is(err, hlc.ErrCeiling) {
		return now, err
	}
	ctx, cancel := context.WithTimeout(ctx, ceilingWait)
	defer cancel()
	if _, err := clock.Stamp(ctx); err != nil {
		return 0, err
	}
	return clock.Begin()
}
