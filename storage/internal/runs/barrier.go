package runs

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// barrierKey lies between ordinary keys and sources, and so gets a file of its own.
const barrierKey = reserved + "\x00"

// IsBarrier reports whether the span has the Barrier's key, and no other.
func (s PhysicalSpan) IsBarrier() bool { return s.IsKey(barrierKey) }

// Barrier keeps generations out of the compactions of ordinary keys.
//
// Pebble widens a compaction of level 0 to all files there up to the next file of the base level.
// That would take the generations along, and rewrite half of all rows once more. So a file with
// one key stands in the base level before them. The base level changes as the store grows, so
// the key is written again whenever a compaction has passed its place. The zero value is ready.
type Barrier struct{ missing atomic.Bool }

// CompactionEnded is for Pebble's event listener.
func (b *Barrier) CompactionEnded(info pebble.CompactionInfo) {
	if len(info.Input) == 0 || info.Input[0].Level != 0 {
		return
	}
	var ordinary, sources bool
	for _, table := range info.Input[0].Tables {
		switch key := table.Smallest.UserKey; {
		case string(key) == barrierKey:
			return // it has just reached the base level
		case inSource(key):
			sources = true
		default:
			ordinary = true
		}
	}
	if ordinary && sources {
		b.missing.Store(true)
	}
}

// restore adds the key to a batch, if it is missing.
func (b *Barrier) restore(batch *pebble.Batch) error {
	if !b.missing.Load() || !b.missing.Swap(false) {
		return nil
	}
	return batch.Set([]byte(barrierKey), nil, nil)
}
