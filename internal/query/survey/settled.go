package survey

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Alone is how the only member of a cluster erases.
//
// That node's tombstone GC is a day late, since no peer confirms its clock. But an erasure needs the
// horizon only to show that no other node can bring the rows back. So the node drops the rows that the
// tombstone hides, and keeps the tombstone. Its clock decides when it reports, and never what it drops.
type Alone struct {
	// DropHidden takes the place of Store.Left: *replica.Eraser's.
	DropHidden func(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (left bool, spans []storage.Span, err error)
	// Lag is how long a write may take from its acceptance to a replica, as for the write fence.
	Lag time.Duration
	Now func() time.Time
}

// alone reports whether this node erases as the only member. keyOf has the layout, so no result
// outlasts a join.
func (k *Surveyor) alone() bool {
	v := k.env.View()
	return k.env.Alone != nil && v != nil && v.Ring.Members() == 1 && v.Ring.Change() == nil
}

// left reports whether a table has anything of a deleted partition, or else the spans to wipe.
func (k *Surveyor) left(ctx context.Context, table uint32, partition []byte, at hlc.Timestamp) (bool, []storage.Span, error) {
	if k.alone() {
		return k.env.Alone.DropHidden(ctx, table, partition, at)
	}
	return k.env.Store.Left(ctx, table, partition, at)
}

// awaitWrites returns nothing if no write from up to a deletion can still reach some ranges of this
// node, and this node holds no such write for another.
func (k *Surveyor) awaitWrites(at hlc.Timestamp, ranges ...token.RangeID) ([]Waiting, error) {
	if waiting := k.awaitArrivals(at, ranges); len(waiting) > 0 || k.env.Undelivered == nil {
		return waiting, nil
	}
	// The horizon knows nothing of hints for former members, or of hints that are turned off.
	why, err := k.env.Undelivered(at)
	if why == "" || err != nil {
		return nil, err
	}
	return k.here(why), nil
}

func (k *Surveyor) awaitArrivals(at hlc.Timestamp, ranges []token.RangeID) []Waiting {
	if k.alone() {
		end := at.Time().Add(k.env.Alone.Lag)
		if k.env.Alone.Now().Before(end) {
			return k.here(fmt.Sprintf(whyAlone, end.UTC().Format(time.RFC3339)))
		}
		return nil
	}
	for _, id := range ranges {
		if k.env.Horizon(id) < at.Seconds() {
			return append(k.here(whyHorizon), k.env.Blocked()...)
		}
	}
	return nil
}
