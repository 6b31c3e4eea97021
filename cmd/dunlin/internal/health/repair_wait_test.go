package health

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func repairStatus(first int64, starting bool, peers ...admin.RepairPeer) admin.Repair {
	// The round's counts say that all is done, as they do right after a peer has died.
	return admin.Repair{Verified: 8, Ranges: 8, Requested: &admin.RequestedRepair{First: time.Unix(first, 0), Starting: starting, Peers: peers}}
}

func TestRepairWaitsForItsOwnCompleteComparison(t *testing.T) {
	done := admin.RepairPeer{Node: "a", Alive: true}
	busy := admin.RepairPeer{Node: "a", Alive: true, RangesLeft: 4}
	down := admin.RepairPeer{Node: "b", Address: "10.0.0.3:7481", RangesLeft: 4}
	failing := admin.RepairPeer{Node: "b", Alive: true, RangesLeft: 4, Failures: repairFailuresMax}
	for name, c := range map[string]struct {
		polls []admin.Repair // the last one repeats
		want  string
	}{
		"complete":               {[]admin.Repair{repairStatus(1, false, busy), repairStatus(1, false, done)}, "Each range"},
		"a dead peer":            {[]admin.Repair{repairStatus(1, false, done, down)}, "error: 4 ranges were not compared, because node b (10.0.0.3:7481) is down"},
		"a peer that fails":      {[]admin.Repair{repairStatus(1, false, failing)}, "error: 4 ranges were not compared"},
		"a range that fails":     {[]admin.Repair{repairStatus(1, false, admin.RepairPeer{Alive: true, RangesLeft: 1, FailedSessions: failedSessionsMax})}, "error: 1 range was not compared"},
		"a peer that died after": {[]admin.Repair{repairStatus(1, false, admin.RepairPeer{Node: "b"})}, "Each range"},
		"a restart":              {[]admin.Repair{{}}, "error: the node has restarted"},
		"another request after":  {[]admin.Repair{repairStatus(2, false, done)}, "error: the node has restarted"},
		"no progress":            {[]admin.Repair{repairStatus(1, false, busy)}, "error: the comparison has 4 ranges left after 1m0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			polls := 0
			poll := func(context.Context) (admin.Repair, error) {
				polls++
				return c.polls[min(polls, len(c.polls))-1], nil
			}
			got, err := waitForRepair(t.Context(), io.Discard, repairStatus(1, true, done), poll, time.Minute)
			if err != nil {
				got = "error: " + err.Error()
			}
			if !strings.HasPrefix(got, c.want) {
				t.Errorf("%s: %s", name, got)
			}
		})
	}
}
