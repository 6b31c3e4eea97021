package life

import (
	"slices"
	"testing"
)

// With three replicas, a stopped node fails only requests at all, and leaves quorum without a reserve.
func TestStatusSaysWhatWorksWithoutANode(t *testing.T) {
	report := scenario(t, threeReplicas, func(w *world) {
		w.idle(recovery / 4)
		through := w.machines[1]
		if a := w.inspectAvailability(through); a != nil {
			t.Errorf("a healthy cluster reports an outage: %+v", a)
		}
		w.stop(w.machines[0])
		a := w.inspectAvailability(through)
		if a == nil {
			t.Error("the status reports no outage")
			return
		}
		var levels []string
		for _, p := range a.Placements {
			if !slices.Contains(p.Keyspaces, "dunlin") {
				continue
			}
			for _, l := range p.Levels {
				levels = append(levels, l.Level)
				fails, atRisk := l.Level == "all", l.Level == "quorum"
				if (l.Reads.FailingRanges > 0) != fails || (l.Writes.FailingRanges > 0) != fails || (!fails && (len(l.Writes.Needed) > 0) != atRisk) {
					t.Errorf("without one of three replicas: %+v", l)
				}
			}
		}
		if !slices.Equal(levels, []string{"one", "quorum", "all"}) {
			t.Errorf("the levels are %v", levels)
		}
	})
	expectHappened(t, report, "status of an outage")
}
