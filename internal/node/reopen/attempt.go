package reopen

import (
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// request asks a member for its state, and to take a step toward a write fence.
type request struct {
	// Target is the time up to which the member is to hold nothing for others; 0: there is none yet.
	Target hlc.Timestamp `json:"target,omitempty"`
	// Raise says that all members have promised Target, so the member may raise its fence to it.
	Raise bool `json:"raise,omitempty"`
}

// response is a member's state.
type response struct {
	// Version is the catalog version whose retired windows the member has removed, durably.
	Version schema.Version `json:"catalog"`
	// Clock is at or after the accept time of everything that the member has begun.
	Clock hlc.Timestamp `json:"clock"`
	// Promised is a time up to which the member holds no hint, logged batch or pending proposal.
	Promised hlc.Timestamp `json:"promised"`
	Fence    hlc.Timestamp `json:"fence"`
}

// fencePasses is how often all fences must pass the present. The first pass ends everything that
// was accepted before the windows were removed. Until then a repair may have read such a row, or a
// proposer may have inherited it, and given it a later accept time. The second pass ends those.
const fencePasses = 2

// attempt is the driver's progress toward one catalog version. It has the decisions, without
// clock, disk or network.
type attempt struct {
	view    *schema.View // at the beginning
	tables  []*schema.TableView
	passes  int // of fences, that are left
	request request
	latest  hlc.Timestamp // the fastest member's clock, by the last responses
}

// newAttempt returns nil if no cutoff is due to move. Tables that wait only for their last step go
// first, since they need no fence.
func newAttempt(v *schema.View, now time.Time) *attempt {
	var lowered, due []*schema.TableView
	for _, t := range v.Tables() {
		switch {
		case t.RefusedBelow > 0:
			lowered = append(lowered, t)
		case t.Reopening(now):
			due = append(due, t)
		}
	}
	switch {
	case len(lowered) > 0:
		return &attempt{view: v, tables: lowered}
	case len(due) > 0:
		return &attempt{view: v, tables: due, passes: fencePasses}
	}
	return nil
}

// sameTopology reports whether a view has the members and replicas that the attempt began with.
func (a *attempt) sameTopology(v *schema.View) bool {
	was := a.view
	if v.Version.Generation != was.Version.Generation || v.Ring.Change() != nil ||
		v.Ring.MaxChangedAt() != was.Ring.MaxChangedAt() || v.Ring.Members() != was.Ring.Members() {
		return false
	}
	for i := range uint16(v.Ring.Members()) {
		if v.Ring.Member(i).ID != was.Ring.Member(i).ID {
			return false
		}
	}
	return true
}

// unchanged lists the tables for which the attempt's evidence still holds in a view.
func (a *attempt) unchanged(v *schema.View) []*schema.TableView {
	if !a.sameTopology(v) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.tables), func(was *schema.TableView) bool {
		t := v.Table(was.ID)
		return t == nil || t.ChangedAt != was.ChangedAt
	})
}

// outcome is what follows a round of responses.
type outcome int

const (
	waiting    outcome = iota // some member is not ready: ask again after a pause
	progressed                // the request has changed: send it at once
	proven                    // the tables' next step is safe
	needless                  // no table is due by the fastest clock
)

// advance takes the responses of all members to the present request.
func (a *attempt) advance(all []response) outcome {
	promised, fence := hlc.Timestamp(math.MaxInt64), hlc.Timestamp(math.MaxInt64)
	for _, r := range all {
		if a.view.Version.After(r.Version) {
			return waiting
		}
		promised = min(promised, r.Promised)
		fence = min(fence, r.Fence)
		a.latest = max(a.latest, r.Clock)
	}
	// Cutoffs rise by a time that lags the fastest clock, so they do not go back and forth.
	due := func(t *schema.TableView) bool { return t.Reopening(a.latest.Time()) }
	target := a.request.Target
	switch {
	case a.passes == 0:
		return proven
	case !slices.ContainsFunc(a.tables, due):
		return needless
	case target == 0:
	case promised < target:
		return waiting
	case !a.request.Raise:
		a.request.Raise = true
		return progressed
	case fence < target:
		return waiting
	default:
		a.passes--
	}
	if a.passes == 0 {
		return proven
	}
	a.request = request{Target: a.latest}
	return progressed
}
