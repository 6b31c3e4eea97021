package coordinator

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// wait returns when every group is decided or better retried, at the deadline, or when ctx ends; but
// not before the rows are sent, which never takes long.
//
// A stale refusal can leave the quorum to a replica that has just died. The write checks for that
// after each tenth of its time: an immediate retry would repeat the many writes that a healthy replica
// is about to acknowledge. A retry discards this try's acknowledgements, so the checks end at half time,
// while the replicas that have responded still have the time to respond again.
func (w *Write) wait(ctx context.Context) {
	select {
	case <-w.wake:
		return
	default:
	}
	const checks = 5
	interval := time.Until(w.deadline) / 2 / checks
	for check := range checks {
		if w.awaitDecision(ctx, min(interval, time.Until(w.deadline))) {
			return
		}
		if check == 0 {
			<-w.sent
		}
		w.trace() // a conditional write may time out while its commit waits here
		if w.betterRetried() {
			return
		}
	}
	w.awaitDecision(ctx, time.Until(w.deadline))
}

// awaitDecision reports whether every group is decided within the timeout, and before ctx ends.
func (w *Write) awaitDecision(ctx context.Context, timeout time.Duration) (decided bool) {
	if w.timer == nil {
		w.timer = time.NewTimer(timeout)
	} else {
		w.timer.Reset(timeout)
	}
	select {
	case <-w.wake:
		decided = true
	case <-w.timer.C:
	case <-ctx.Done():
	}
	w.timer.Stop()
	return decided
}

// decide notes that one more group is decided, and wakes Commit after the last.
func (w *Write) decide() {
	if w.undecided.Add(-1) == 0 {
		w.wake <- struct{}{}
		w.Release()
	}
}

// report fills in the result from the groups as they are now. It returns those for which a
// newer catalog may decide otherwise.
func (w *Write) report() (stale staleGroups) {
	w.trace()
	for i, g := range w.groups {
		r := g.result()
		if w.receipt {
			r.Receipt = w.makeReceipt(g)
		}
		if r.Err != nil && g.err == nil { // g.err is shared with other writes, and has its receipt
			r.Err = quorum.WithReceipt(r.Err, w.makeReceipt(g))
		}
		w.result.groups = append(w.result.groups, r)
		if r.Err != nil {
			stale.note(int32(i), g, w.tries)
		}
	}
	return stale
}
