package life

import (
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func TestEvidenceEndsAnExcuse(t *testing.T) {
	ago := func(d time.Duration) time.Time { return time.Now().Add(-d) }
	for _, c := range []struct {
		name    string
		trouble trouble
		excuses bool
	}{
		{"no fault", trouble{}, false},
		{"no evidence", trouble{seen: ago(recovery / 2)}, true},
		{"no evidence until the deadline", trouble{seen: ago(2 * recovery)}, false},
		{"fresh evidence", trouble{ago(recovery / 2), ago(0)}, true},
		{"settled evidence", trouble{ago(recovery / 2), ago(recovery / 4)}, false},
		{"evidence about an earlier fault", trouble{ago(recovery / 4), ago(recovery / 2)}, true},
		{"evidence during a hang", trouble{ago(-time.Minute), ago(recovery / 2)}, true},
	} {
		if got := c.trouble.excuses(time.Now()); got != c.excuses {
			t.Errorf("%s: the fault excuses a request: %v", c.name, got)
		}
	}
}

func TestScrubMustReadAllAfterTheDamage(t *testing.T) {
	flip := time.Now()
	watch := scrubWatch{since: flip}
	for _, c := range []struct {
		passed  time.Duration
		readAll bool
	}{{-time.Second, false}, {time.Second, false}, {time.Second, false}, {time.Minute, true}} {
		if got := watch.hasReadAll(admin.Scrub{Passed: new(flip.Add(c.passed))}); got != c.readAll {
			t.Errorf("a pass has ended %s after the flip, and all is read: %v", c.passed, got)
		}
	}
}

// idle does the operator's chores for some time.
func (w *world) idle(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); {
		w.tend()
		time.Sleep(lookEvery)
	}
}

func TestExcuseLastsAsLongAsItsFault(t *testing.T) {
	scenario(t, threeReplicas, func(w *world) {
		m, through := w.machines[0], w.machines[1]
		for _, fault := range []struct {
			name       string
			begin, end func()
		}{
			{"replica away", func() { w.stop(m) }, func() { w.start(m) }},
			{"replica cut off", func() { w.setCutOff(m, true) }, func() { w.setCutOff(m, false) }},
			{"replica hung", func() { w.hang(m, 20*time.Second) }, func() { time.Sleep(time.Until(m.troubles.hung.seen)) }},
		} {
			w.idle(recovery / 4)
			fault.begin()
			w.idle(15 * time.Second)
			all := demand{through: through, began: time.Now(), replicas: 3}
			quorum := demand{through: through, began: time.Now(), replicas: 2}
			if got := w.excuse(all); got != fault.name || !w.mustSucceed(quorum) {
				t.Errorf("%s: a write to all is excused by %q, and to a quorum by %q", fault.name, got, w.excuse(quorum))
			}
			fault.end()
			w.idle(recovery / 4)
			if !w.healthy(time.Now()) {
				t.Errorf("%s: the excuse has outlasted the evidence: %s", fault.name, w.describeFaults())
			}
			// A false alarm: a merge was refused, since the hints for the node had not been replayed yet.
			if w.mustSucceed(demand{through: through, began: time.Now(), replicas: wholeCluster, awaitsHints: true}) {
				t.Errorf("%s: a merge has lost its excuse before the deadline", fault.name)
			}
			if !w.mustSucceed(demand{through: through, began: time.Now(), replicas: wholeCluster}) {
				t.Errorf("%s: DDL is excused although all members serve", fault.name)
			}
			if w.mustSucceed(all) {
				t.Errorf("%s: a request that began during the fault has lost its excuse", fault.name)
			}
		}
	})
}

// A false alarm: a repaired replica has no range in quarantine, and yet votes only once each peer has
// verified its rows. While a second replica is down, a conditional write rightly fails.
func TestRepairedReplicaIsDamagedUntilItVotes(t *testing.T) {
	scenario(t, threeReplicas, func(w *world) {
		damaged, down, through := w.machines[0], w.machines[1], w.machines[2]
		for range 20 {
			w.step(action{name: "put a value", do: (*world).putValue})
		}
		w.stop(down)
		w.stop(damaged)
		w.damageEachChunk(damaged)
		w.start(damaged)
		w.acceptLogs(damaged, w.refusedLogs(damaged))
		w.idle(2 * recovery)
		r := w.valueRequest(http.MethodGet, "bucket", "key")
		r.query.Set("r", "serial")
		r.to = through
		if got := w.send(r); w.expect(got, http.StatusNotFound) {
			t.Errorf("the damaged replica has voted: %s", got)
		}
		w.start(down)
		w.await(5*time.Minute, lookEvery, func() string {
			w.tend()
			return pendingUnless(w.healthy(time.Now()), w.describeFaults())
		})
		w.stop(down)
		w.expect(w.send(r), http.StatusNotFound)
	})
}

// Two false alarms: the probe of a short hang met a second hang that was too young to be noticed, and
// a node that hung in its start had no clock ceiling to fail on.
func TestProbeOfAHangCountsOnlyIfThatHangHoldsANodeInService(t *testing.T) {
	r := scenario(t, threeReplicas, func(w *world) {
		m := w.machines[0]
		w.idle(recovery / 4)
		w.hang(m, hangNoticed/2)
		time.Sleep(hangNoticed - time.Second)
		w.hang(m, 30*time.Second) // the only hang whose probe counts
		w.idle(time.Minute)

		w.stop(m)
		w.start(m)
		w.hang(m, 30*time.Second)
		w.idle(time.Minute)
	})
	if probes := r.Happened["diagnosis of a hung disk"]; probes != 1 {
		t.Errorf("%d hangs were probed", probes)
	}
}
