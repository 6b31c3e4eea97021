package erasures

import (
	"context"
	"time"
)

// A backup may have the events of an erasure. A restore leaves out those of erased streams. It cannot find the
// matches of a query, which no record has, so such an erasure loses its state Erased.

// recordBytesMax is more than the size of any record.
const recordBytesMax = 16 << 10

// ListedSince returns the time from which a result of List has all erasures.
func ListedSince(listed []Record, now time.Time) time.Time {
	since := now.Add(-keptFor)
	size := 0
	oldest := now
	for i := range listed {
		r := &listed[i]
		if isRunning(r) {
			continue
		}
		size += len(r.stored())
		if r.At.Time().Before(oldest) {
			oldest = r.At.Time()
		}
	}
	isFull := size > endedBytesMax-recordBytesMax // so journal.expire may have forgotten some early
	if isFull && oldest.After(since) {
		return oldest
	}
	return since
}

// MarkRestored makes some erasures end as Incomplete, also those that have ended.
func (f *Finisher) MarkRestored(ctx context.Context, records []Record) error {
	var marked []Record
	for _, r := range records {
		if !r.Restored {
			r.Restored = true
			r.Unsearched = true // release 0.8 knows only this field
			marked = append(marked, r)
		}
	}
	if len(marked) == 0 {
		return nil
	}
	return f.storeAll(ctx, marked...)
}
