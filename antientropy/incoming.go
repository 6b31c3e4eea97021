package antientropy

import (
	"sync"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Incoming follows the ranges that this node gains in a topology change. It is safe for concurrent use.
type Incoming struct {
	self ring.NodeID

	mu         sync.Mutex // guards the fields below
	change     uint64     // schema.View.ChangeNumber
	arrived    map[shared]struct{}
	pulled     amount
	duplicates uint64 // bytes that were pulled though they were here, at most
}

// awaits reports whether a range is new here and has not come yet: what a peer asks or offers
// meanwhile would have it come twice.
func (in *Incoming) awaits(v *schema.View, r shared) bool {
	placement, ok := v.Ring.PlacementNamed(r.placement)
	if c := v.Ring.Change(); !ok || c == nil || c.Phase != ring.Streaming || !overlap.Gains(v, overlap.Range{Placement: placement, ID: r.id}, in.self) {
		return false
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	_, arrived := in.arrived[r]
	return in.change != v.ChangeNumber() || !arrived
}

// duplicatePart is which part of a change's bytes may be of rows that were here.
const duplicatePart = 100

// mayPullAgain reports whether so many bytes of a new range are few enough to be pulled though
// they are here. If so it counts them.
func (in *Incoming) mayPullAgain(change uint64, bytes int) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	may := in.change == change && in.duplicates+uint64(bytes) <= in.pulled.bytes/duplicatePart
	if may {
		in.duplicates += uint64(bytes)
	}
	return may
}

// noteArrived records that a range has arrived, with so many rows.
func (in *Incoming) noteArrived(change uint64, r shared, got amount) {
	if change == 0 {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.count(change, got)
	in.arrived[r] = struct{}{}
}

// notePacks counts what a head start has brought.
func (in *Incoming) notePacks(change uint64, got amount) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if change >= in.change { // that of an aborted change may end late
		in.count(change, got)
	}
}

// Moved is how many rows and bytes were pulled for a change of the layout since the start.
func (in *Incoming) Moved(change uint64) (rows, bytes uint64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.change != change {
		return 0, 0
	}
	return in.pulled.rows, in.pulled.bytes
}

// count adds to what a change has pulled, and forgets any other change. in.mu is held.
func (in *Incoming) count(change uint64, got amount) {
	if in.change != change {
		in.change, in.arrived = change, map[shared]struct{}{}
		in.pulled, in.duplicates = amount{}, 0
	}
	in.pulled.add(got)
}
