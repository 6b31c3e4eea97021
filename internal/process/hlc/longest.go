package hlc

import (
	"sync/atomic"
	"time"
)

// Longest remembers the longest of some spans of the last ten to twenty seconds. The zero value
// has seen none. It is safe for concurrent use.
type Longest [2]atomic.Uint64 // each a period's number, and its longest span in microseconds

const (
	longestPeriod = Timestamp(10 * time.Second / time.Microsecond)
	longestMax    = 1<<32 - 1 // more than an hour
)

// Note adds a span that has ended now, in microseconds.
func (l *Longest) Note(now, span Timestamp) {
	period := uint64(now / longestPeriod)
	entry := period<<32 | uint64(min(max(span, 0), longestMax))
	for slot := &l[period%2]; ; {
		if was := slot.Load(); was >= entry && !ahead(was, period) || slot.CompareAndSwap(was, entry) {
			return
		}
	}
}

// Longest returns the longest span in microseconds.
func (l *Longest) Longest(now Timestamp) (span Timestamp) {
	period := uint64(now / longestPeriod)
	for i := range l {
		if entry := l[i].Load(); entry>>32+1 >= period && !ahead(entry, period) {
			span = max(span, Timestamp(entry&longestMax))
		}
	}
	return span
}

// ahead reports whether an entry is of a clock that was wrong, and has gone back.
func ahead(entry, period uint64) bool { return entry>>32 > period+1 }
