package custody

import (
	"math"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Promise is what hints, logged batches and proposals all promise: fences must not refuse them.
func (h *Holder) Promise(limit hlc.Timestamp) (hlc.Timestamp, error) {
	limit = h.env.BeforePending(limit)
	batches, err := h.env.Batches.Promise(limit)
	if err != nil || h.env.Hints == nil {
		return batches, err
	}
	hints, err := h.env.Hints.Promise(limit)
	return min(batches, hints), err
}

// Oldest is when the oldest hint for a node was born.
func (h *Holder) Oldest(target ring.NodeID) (born hlc.Timestamp, ok bool) {
	if h.env.Hints == nil {
		return 0, false
	}
	return h.env.Hints.Oldest(target)
}

// PromiseAll is what a fence on any member may pass, as far as this node is concerned. That leaves
// out its best-effort hints too, which a fence would waste.
func (h *Holder) PromiseAll(limit hlc.Timestamp) (hlc.Timestamp, error) {
	promised, err := h.Promise(limit)
	if err != nil {
		return 0, err
	}
	members := h.env.View().Ring
	for i := range uint16(members.Members()) {
		if oldest, ok := h.Oldest(members.Member(i).ID); ok {
			promised = min(promised, oldest-1)
		}
	}
	// A proposal that was inherited may have arrived after an earlier promise.
	return h.env.BeforePending(promised), nil
}

// Owed counts the hints that this node has to hand over before it may leave: those
// that made an acknowledgement true and can be read, and those that their targets could
// take now. Logged batches count as such hints.
func (h *Holder) Owed() (hints int64) {
	hints = int64(h.env.Batches.Held())
	if h.env.Hints == nil {
		return hints
	}
	for _, s := range h.env.Hints.Status() {
		hints += s.Counted.Hints - s.Counted.Damaged
		if h.env.Alive(s.Target) {
			hints += s.Plain.Hints
		}
	}
	return hints
}

// Undelivered is survey.Disk.Undelivered.
func (h *Holder) Undelivered() hlc.Timestamp {
	const never = hlc.Timestamp(math.MaxInt64)
	oldest := h.env.BeforePending(never)
	if h.env.Hints != nil {
		for _, s := range h.env.Hints.Status() {
			if born, ok := h.env.Hints.Oldest(s.Target); ok {
				oldest = min(oldest, born)
			}
		}
	}
	if oldest == never {
		return 0
	}
	return max(oldest, 1) // a node that has just started does not know its proposals yet
}

// UndeliveredUntil is survey.Env.Undelivered.
func (h *Holder) UndeliveredUntil(until hlc.Timestamp) (why string, err error) {
	if oldest := h.Undelivered(); (oldest != 0 && oldest <= until) || h.env.Batches.HoldsUntil(until) {
		return "has hints, logged batches or a conditional write from before the deletion", nil
	}
	if h.env.Hints != nil {
		return "", nil
	}
	stored, err := hinted.Stored(h.env.Store()) // a scan does not need the writers' handle
	if !stored || err != nil {
		return "", err
	}
	return "has stored hints, which it does not deliver while hints.enabled is false: restart it with hints enabled", nil
}
