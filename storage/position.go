package storage

import (
	"math"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// LogPosition numbers the writes of the row store, so that other nodes can tell whether its disk has
// lost synced ones. The numbers are Pebble's sequence numbers, which rise through all starts.
//
// No file on the same disk can prove such a loss: a cache that loses the log's end loses that file's too.
type LogPosition struct {
	recovered uint64
	synced    atomic.Uint64
}

// LogPosition returns the position of the row store's log.
func (e *Engine) LogPosition() *LogPosition { return &e.position }

// Synced is the end of the latest batch of this start whose sync has returned, or 0. It rises before
// the batch's writes are acknowledged.
func (p *LogPosition) Synced() uint64 { return p.synced.Load() }

// Recovered is the end of what this start has found on the disk. It is below the Synced of an earlier
// start only if synced writes were lost, and no operator has accepted that.
func (p *LogPosition) Recovered() uint64 { return p.recovered }

// open must precede the first write.
func (p *LogPosition) open(db *pebble.DB, lossIsAccepted bool) {
	snapshot := db.NewSnapshot()
	p.recovered = uint64(db.Metrics().Snapshots.EarliestSeqNum)
	_ = snapshot.Close() // it cannot fail
	if lossIsAccepted {
		p.recovered = math.MaxUint64
	}
}

func (p *LogPosition) advance(to uint64) {
	for {
		current := p.synced.Load()
		if to <= current || p.synced.CompareAndSwap(current, to) {
			return
		}
	}
}

// endOf returns the position after an applied batch. It returns 0 for a very large batch, which Pebble has emptied.
func endOf(b *pebble.Batch) uint64 {
	if b.Empty() {
		return 0
	}
	return uint64(b.SeqNum()) + uint64(b.Count())
}
