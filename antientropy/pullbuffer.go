package antientropy

import (
	"cmp"
	"context"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/order"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Pull buffers share sharedParts times Config.WholeBytes. When that is used up each may still keep smallBytes,
// and largeMax of them go on to their partition's end, so that they do not all wait for each other.
// parkedMax bounds those that wait for peers.
const (
	sharedParts = 3
	smallBytes  = 256 << 10
	largeMax    = 4
	parkedMax   = 64
)

// pullBuffer keeps rows that were pulled until all has come of their partition: readers must not see
// a part of a mutation. What it has when it is closed is pulled again by a later session.
type pullBuffer struct {
	a     *AntiEntropy
	rows  order.Buffer
	large bool // it has one of the slots to go on
	// bulk says that it has the node's one permit for bulk data: to fetch a bulk row, or to keep
	// more than Config.WholeBytes. Who has it waits for no other pullBuffer.
	bulk bool

	ticket uint64    // while it is parked between two pulls of a peer
	parked time.Time // since when
}

// add takes a page's groups, and returns those to be stored now.
func (in *pullBuffer) add(groups []wire.Group, front order.Position) []wire.Group {
	before, most := in.rows.Bytes(), in.a.cfg.WholeBytes
	incoming := 0
	for i := range groups {
		incoming += len(groups[i].Entries)
	}
	if before+incoming > most && in.a.cfg.MutationBytes > most && in.tryBulk() {
		most = in.a.cfg.MutationBytes
	}
	if in.rows.Older(in.a.env.Clock.Accepting().Time().Add(-in.a.cfg.Purge.Lag / 2)) {
		most = 0 // before the fence refuses them
	}
	ready, divided := in.rows.Add(groups, front, most)
	in.a.kept.Add(int64(in.rows.Bytes() - before))
	if divided {
		in.a.metrics.divided.Inc()
	}
	return ready
}

// fail returns the error of a page. If the rest cannot be read, what has come is stored all the same:
// this may be its last copy.
func (in *pullBuffer) fail(ctx context.Context, from ring.NodeID, cause error) error {
	if !pulledAll(cause) || in.rows.Bytes() == 0 {
		return cause
	}
	in.a.metrics.divided.Inc()
	return cmp.Or(in.a.store(ctx, from, in.add(nil, order.End))(), cause)
}

// room returns when another page may be fetched.
func (in *pullBuffer) room(ctx context.Context) error {
	if in.rows.Bytes() <= smallBytes {
		in.yield()
	} else if !in.large && !in.bulk && in.a.kept.Load() > sharedParts*int64(in.a.cfg.WholeBytes) {
		select {
		case in.a.large <- struct{}{}:
			in.large = true
		case <-ctx.Done():
			return refusal(reasonBusy, "%d large partitions are being pulled", largeMax)
		}
	}
	return nil
}

func (in *pullBuffer) close() {
	in.a.kept.Add(-int64(in.rows.Bytes()))
	in.yield()
	in.releaseBulk()
}

// tryBulk takes the permit for bulk data if it is free.
func (in *pullBuffer) tryBulk() bool {
	in.bulk = in.bulk || in.a.bulk.TryAcquire(1)
	return in.bulk
}

// awaitBulk waits for the permit for bulk data. Under a peer's deadline it leaves time to use it.
func (in *pullBuffer) awaitBulk(ctx context.Context) error {
	if in.tryBulk() {
		return nil
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	if in.a.bulk.Acquire(ctx, 1) != nil {
		return refusal(reasonBusy, "another large row is being pulled")
	}
	in.bulk = true
	return nil
}

// stored says that all that add has returned is on disk.
func (in *pullBuffer) stored() {
	if in.rows.Bytes() <= smallBytes {
		in.releaseBulk()
	}
}

func (in *pullBuffer) releaseBulk() {
	if in.bulk {
		in.bulk = false
		in.a.bulk.Release(1)
	}
}

// yield gives the slot back.
func (in *pullBuffer) yield() {
	if in.large {
		in.large = false
		<-in.a.large
	}
}

// park keeps a pullBuffer for the peer's next pull, which has to name the ticket; 0: it has nothing.
func (a *AntiEntropy) park(p pair, in *pullBuffer) (ticket uint64) {
	if in.rows.Bytes() == 0 {
		in.close()
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ticket++
	in.ticket, in.parked, a.parked[p] = a.ticket, time.Now(), in
	return in.ticket
}

// resume returns the pullBuffer of a ticket, or for 0 a new one. If it is gone, the peer must not
// believe that its rows were stored.
func (a *AntiEntropy) resume(p pair, ticket uint64) (*pullBuffer, error) {
	a.mu.Lock()
	in := a.parked[p]
	delete(a.parked, p)
	others := len(a.parked)
	a.mu.Unlock()
	if in != nil {
		if in.ticket == ticket {
			return in, nil
		}
		in.close()
	}
	switch {
	case ticket != 0:
		return nil, refusal(reasonBusy, "staged rows of range %d were discarded before the rest arrived", p.id)
	case others >= parkedMax:
		return nil, refusal(reasonBusy, "%d ranges are being pulled for peers", others)
	}
	return &pullBuffer{a: a}, nil
}

// discardAbandoned drops the pull buffers whose peers have not gone on.
func (a *AntiEntropy) discardAbandoned(context.Context) (idle time.Duration, err error) {
	var gone []*pullBuffer
	a.mu.Lock()
	for p, in := range a.parked {
		if time.Since(in.parked) >= a.cfg.CallTimeout {
			gone = append(gone, in)
			delete(a.parked, p)
		}
	}
	a.mu.Unlock()
	for _, in := range gone {
		in.close()
	}
	return a.cfg.CallTimeout, nil
}
