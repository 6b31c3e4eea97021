package life

import (
	"testing"
	"time"
)

func TestAFaultExcusesOnlyWhatItMust(t *testing.T) {
	now := time.Now()
	full, hung, cutOff := faultTimes{full: now}, faultTimes{hung: now}, faultTimes{cutOff: now}
	for _, c := range []struct {
		name         string
		own, peer    faultTimes // of the coordinator, and of the second of three replicas
		writes, read int        // the highest level that must succeed
	}{
		{"no fault", faultTimes{}, faultTimes{}, 3, 3},
		{"a peer is full", faultTimes{}, full, 2, 2},
		{"the coordinator is full", full, faultTimes{}, 2, 2},
		{"a peer was full long ago", faultTimes{}, faultTimes{full: now.Add(-2 * recovery)}, 3, 3},
		{"a peer hangs", faultTimes{}, hung, 2, 2},
		{"a peer is full and away", faultTimes{}, faultTimes{full: now, away: now}, 2, 2},
		{"two are sick", full, hung, 1, 1},
		{"a peer is cut off", faultTimes{}, cutOff, 2, 2},
		{"the coordinator is cut off", cutOff, faultTimes{}, 1, 1},
		{"the coordinator is cut off and full", faultTimes{cutOff: now, full: now}, faultTimes{}, 0, 1},
	} {
		machines := []*machine{{member: true, last: c.own}, {member: true, last: c.peer}, {member: true}, {}}
		for level := 1; level <= 3; level++ {
			for reads, highest := range map[bool]int{false: c.writes, true: c.read} {
				d := demand{through: machines[0], replicas: level, reads: reads}
				if got := d.isMet(3, machines); got != (level <= highest) {
					t.Errorf("%s: a request that needs %d replicas (a read: %v) must succeed: %v", c.name, level, reads, got)
				}
			}
		}
	}
}

func TestAFullDiskExcusesAReadOfOneReplicaOnlyInATopologyChange(t *testing.T) {
	machines := []*machine{{member: true}, {member: true, last: faultTimes{full: time.Now()}}}
	for _, c := range []struct {
		level       string
		moving      int
		mustSucceed bool
	}{
		{"all", 0, true},
		{"all", 1, false},
		{"quorum", 1, false},
		{"one", 1, true},
		{"local_one", 1, true},
	} {
		w := &world{moving: c.moving}
		d := demand{through: machines[0], replicas: 1, reads: true, widened: w.widens(level{c.level, 1})}
		if got := d.isMet(1, machines); got != c.mustSucceed {
			t.Errorf("a read at %s during %d topology changes must succeed: %v", c.level, c.moving, got)
		}
	}
}
