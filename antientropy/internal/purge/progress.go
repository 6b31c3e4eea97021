package purge

import "github.com/dunlindb/dunlin/internal/process/hlc"

// progress is how far a node is on its way to the next horizon: the decisions, without
// clock, disk and network.
type progress struct {
	// equal: what was born up to then and has ever reached this node, every other replica has.
	equal hlc.Timestamp
	// round is the fence behind which the present round of comparisons began.
	round hlc.Timestamp
	// found is the next horizon, as soon as all fences have reached after; 0: there is none.
	found, after hlc.Timestamp
}

// compared ends a round, in which every range was verified with every peer, and begins
// the next one behind the present fence.
func (p *progress) compared(fence hlc.Timestamp) { p.equal, p.round = p.round, fence }

// find takes what all members call equal for the next horizon. later is now by every clock.
func (p *progress) find(equal, later hlc.Timestamp) { p.found, p.after = equal, later }

// reach returns the next horizon if the fences of all members are far enough.
func (p *progress) reach(fence hlc.Timestamp) (horizon hlc.Timestamp, ok bool) {
	if p.found == 0 || fence < p.after {
		return 0, false
	}
	horizon, p.found = p.found, 0
	return horizon, true
}
