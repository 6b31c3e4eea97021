package systems

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// sampleStep chooses the streams of a sample: those whose numbers it divides.
const sampleStep = 100

// ledger counts the events that were sent to a system since its start.
type ledger struct {
	// sampled is for a system that would have to read each event to count it. Only a sample of its streams counts.
	sampled      bool
	acknowledged atomic.Int64
	uncertain    atomic.Int64 // their requests failed, so they may or may not be stored
}

func (l *ledger) record(stream, events int, acknowledged bool) {
	switch {
	case l.sampled && stream%sampleStep != 0:
	case acknowledged:
		l.acknowledged.Add(int64(events))
	default:
		l.uncertain.Add(int64(events))
	}
}

// check returns an error if a system has lost events, or has stored some twice.
func (l *ledger) check(stored int64) error {
	least := l.acknowledged.Load()
	most := least + l.uncertain.Load()
	if stored < least || stored > most {
		return fmt.Errorf("%d events are stored, but %d were sent and %d acknowledged", stored, most, least)
	}
	return nil
}

// verify has the system count its events, and returns their number if it agrees with the ledger.
func (s *system) verify(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	stored, err := s.count(ctx)
	if err != nil {
		return 0, fmt.Errorf("count the stored events: %w", err)
	}
	return stored, s.sent.check(stored)
}
