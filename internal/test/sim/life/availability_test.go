package life

import (
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/ring/token"
)

func TestAFaultExcusesOnlyWhatItMust(t *testing.T) {
	now := time.Now()
	full, hung, cutOff := troubles{full: now}, troubles{hung: trouble{seen: now}}, troubles{cutOff: trouble{seen: now}}
	for _, c := range []struct {
		name         string
		own, peer    troubles // of the coordinator, and of the second of three replicas
		writes, read int      // the highest level that must succeed
	}{
		{"no fault", troubles{}, troubles{}, 3, 3},
		{"a peer is full", troubles{}, full, 2, 2},
		{"the coordinator is full", full, troubles{}, 2, 2},
		{"a peer was full long ago", troubles{}, troubles{full: now.Add(-2 * recovery)}, 3, 3},
		{"a peer hangs", troubles{}, hung, 2, 2},
		{"a peer is full and away", troubles{}, troubles{full: now, away: trouble{seen: now}}, 2, 2},
		{"two are sick", full, hung, 1, 1},
		{"a peer is cut off", troubles{}, cutOff, 2, 2},
		{"the coordinator is cut off", cutOff, troubles{}, 1, 1},
		{"the coordinator is cut off and full", troubles{cutOff: trouble{seen: now}, full: now}, troubles{}, 0, 1},
	} {
		machines := []*machine{{member: true, troubles: c.own}, {member: true, troubles: c.peer}, {member: true}, {}}
		for level := 1; level <= 3; level++ {
			for reads, highest := range map[bool]int{false: c.writes, true: c.read} {
				d := demand{through: machines[0], began: time.Now(), replicas: level, reads: reads}
				if got := d.lacks(3, machines) == ""; got != (level <= highest) {
					t.Errorf("%s: a request that needs %d replicas (a read: %v) must succeed: %v", c.name, level, reads, got)
				}
			}
		}
	}
}

func TestAFullDiskExcusesAReadOfOneReplicaOnlyInATopologyChange(t *testing.T) {
	machines := []*machine{{member: true}, {member: true, troubles: troubles{full: time.Now()}}}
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
		d := demand{through: machines[0], began: time.Now(), replicas: 1, reads: true, widened: w.widens(level{c.level, 1})}
		if got := d.lacks(1, machines) == ""; got != c.mustSucceed {
			t.Errorf("a read at %s during %d topology changes must succeed: %v", c.level, c.moving, got)
		}
	}
}

// With one replica on each of three machines, a dead machine excuses only its own partitions, and
// requests that need all partitions.
func TestOnlyAReplicaExcusesARequest(t *testing.T) {
	dead := &machine{member: true, troubles: troubles{away: trouble{seen: time.Now()}}}
	alive := &machine{member: true}
	at := token.Of([]byte("orders"))
	w := &world{settings: settings{Replicas: 1}, machines: []*machine{dead, alive}}
	for _, c := range []struct {
		name      string
		ring      *tokenRing
		partition partitionKey
		fault     string
	}{
		{"its replica is alive", &tokenRing{owners: []tokenOwner{{at - 1, dead}, {at, alive}}}, keyOf(eventsTable, "orders"), ""},
		{"the ring wraps around", &tokenRing{owners: []tokenOwner{{at - 2, alive}, {at - 1, dead}}}, keyOf(eventsTable, "orders"), ""},
		{"its replica is dead", &tokenRing{owners: []tokenOwner{{at - 1, alive}, {at, dead}}}, keyOf(eventsTable, "orders"), "away"},
		{"all partitions", &tokenRing{owners: []tokenOwner{{at - 1, dead}, {at, alive}}}, partitionKey{}, "away"},
		{"the ring is unknown", nil, keyOf(eventsTable, "orders"), "away"},
	} {
		w.ring = c.ring
		d := demand{through: alive, began: time.Now(), replicas: 1}
		if got := d.lacks(1, w.possibleReplicas(c.partition)); got != c.fault {
			t.Errorf("%s: the request is excused by %q, want %q", c.name, got, c.fault)
		}
	}
}

// A false alarm: no other replica may add an increment whose leader has died, or it could count twice.
func TestIncrementMayLoseOnlyAFaultyLeader(t *testing.T) {
	dead := &machine{id: "dead", member: true, troubles: troubles{away: trouble{seen: time.Now()}}}
	alive := &machine{id: "alive", member: true}
	w := &world{machines: []*machine{dead, alive}}
	for _, leader := range w.machines {
		f := failure{demand: demand{through: alive, began: time.Now(), replicas: 1, increments: true}, text: "the write may have been applied (replica " + leader.id + ": timeout)"}
		if got := w.isNarrowlyExcused(f); got != (leader == dead) {
			t.Errorf("the leader is %s, and the failure is excused: %v", leader.id, got)
		}
	}
}

// The share must count exactly those requests whose failure is a violation.
func TestRequestHadToSucceedOnlyIfItsFailureIsReported(t *testing.T) {
	scenario(t, threeReplicas, func(w *world) {
		w.idle(recovery / 4)
		w.stop(w.machines[0])
		w.scheduled = time.Now()
		through := w.machines[1]
		for _, d := range []demand{
			{through: through, replicas: 1},
			{through: through, replicas: 2},
			{through: through, replicas: 3},
			{through: through, replicas: wholeCluster},
			{through: through, replicas: 1, provoked: true},
			{through: w.machines[0], replicas: 1},
			{replicas: 1},
		} {
			d.began = time.Now()
			w.count(d)
			w.explain(failure{demand: d, status: http.StatusServiceUnavailable})
		}
		if r := w.report; r.Requests != 7 || r.HadToSucceed() != 2 || len(r.Violations) != 2 {
			t.Errorf("%d of %d requests had to succeed, and the violations are %v", r.HadToSucceed(), r.Requests, r.Violations)
		}
		w.report.Violations = nil
	})
}
