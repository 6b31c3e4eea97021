package replica

import (
	"bytes"
	"iter"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// prefixBytesMax is how much of a stream's name deletionTimes tells apart.
const prefixBytesMax = 64

// deletionTimes tells a node whether events that it has kept are still there (package recheck). Its times
// are the replica's uptime. The start counts as a deletion, since nothing is stored.
//
// A deletion raises the slot of its range, and one slot for each prefix of its stream's name. Streams that
// share a slot can only make a time later, so the earliest of a prefix's slots is a safe answer. Each length
// has slots of its own. So any number of deletes under "sessions/" leave the first slot of "logs/" as it is.
type deletionTimes struct {
	byRange  [token.Ranges]atomic.Int64
	byPrefix [prefixBytesMax][256]atomic.Int64 // by length, and by hash
}

// deletedStream is a stream of which a write deletes events.
type deletedStream struct {
	id     token.RangeID
	stream []byte
}

// slots yields the slot of each prefix of a name.
func (d *deletionTimes) slots(name []byte) iter.Seq[*atomic.Int64] {
	return func(yield func(*atomic.Int64) bool) {
		var hash byte
		for i, b := range name[:min(len(name), prefixBytesMax)] {
			hash = 31*hash + b
			if !yield(&d.byPrefix[i][hash]) {
				return
			}
		}
	}
}

// note must be called after the deletions can be read, and before they are acknowledged.
//
// They count as happening until the write's deadline. Until then, a slower replica may complete the write's
// quorum. A read from that replica can still find the events, and a later check may ask only this one of the two.
func (d *deletionTimes) note(deletions []deletedStream, started, deadline time.Time) {
	if len(deletions) == 0 {
		return
	}
	until := max(time.Since(started), deadline.Sub(started))
	for _, deleted := range deletions {
		raiseSlot(&d.byRange[deleted.id], until)
		for slot := range d.slots(deleted.stream) {
			raiseSlot(slot, until)
		}
	}
}

func raiseSlot(slot *atomic.Int64, to time.Duration) {
	for {
		old := slot.Load()
		if old >= int64(to) || slot.CompareAndSwap(old, int64(to)) {
			return
		}
	}
}

// age is at most the time since the last deletion in the streams of some ranges that have a prefix. It is
// positive, and needs no shared clock.
func (d *deletionTimes) age(ranges token.Set, prefix []byte, started time.Time) time.Duration {
	var last int64
	for id := range ranges.All() {
		last = max(last, d.byRange[id].Load())
	}
	for slot := range d.slots(prefix) {
		last = min(last, slot.Load())
	}
	return max(time.Since(started)-time.Duration(last), 1)
}

// stageDeletion remembers the stream of a fragment that deletes events.
func (s *staging) stageDeletion(key, fragment []byte) {
	space, _ := record.KeySpace(key)
	if space == record.SpaceRows || !record.Frees(space, fragment) {
		return
	}
	k, _ := record.ParseKey(key) // plan has checked it
	if table := s.view.Table(k.Table); table == nil || !table.AppendOnly {
		return
	}
	if n := len(s.deleted); n == 0 || !bytes.Equal(s.deleted[n-1].stream, k.Partition) {
		s.deleted = append(s.deleted, deletedStream{id: k.Token.Range(), stream: k.Partition})
	}
}
