package life

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// The dead node is still a voter when a second voter crashes, so a change needs the second voter back.
func TestCrashDuringAReplacement(t *testing.T) {
	simulate(t, Options{Seed: 1798486061041}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.appendLines()
			w.replace(w.machines[0])
			w.await(time.Minute, time.Second, func() string {
				w.tend()
				return pendingUnless(w.machines[0].member, "the replacement has not begun")
			})
			w.kill(w.machines[2])
			w.startAfresh(valuesTable)
			if w.machines[2].down {
				t.Error("a change succeeded while two of three voters were down")
			}
			w.heal()
		})
	})
}

// The dead node is still a voter when a second voter is cut off, so a change needs the network back.
func TestPartitionDuringAReplacement(t *testing.T) {
	simulate(t, Options{Seed: 1798547467016}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.appendLines()
			w.replace(w.machines[0])
			w.setCutOff(w.machines[1], true)
			w.startAfresh(valuesTable)
			if w.machines[1].cutOff {
				t.Error("a change succeeded while two of three voters were unreachable")
			}
			w.heal()
		})
	})
}

// A node that restarts during its join has no users until a member has confirmed it.
func TestLoginBeforeAJoinIsNotCalledWrong(t *testing.T) {
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		return w.live(func() {
			joining := w.machines[w.settings.Nodes]
			w.join(joining)
			w.await(time.Minute, time.Millisecond, func() string {
				status := w.status(joining)
				return pendingUnless(status != nil && status.Protected, "the node has no catalog")
			})
			w.setCutOff(joining, true)
			w.stop(joining)
			w.start(joining)
			time.Sleep(time.Second)
			got := w.send(adminRequest(joining, http.MethodGet, "/v1/status", nil))
			if got.status != http.StatusServiceUnavailable || !strings.Contains(string(got.body), "knows no users") {
				t.Errorf("want 503 and the reason, got %s", got)
			}
			w.setCutOff(joining, false)
			w.await(time.Minute, time.Second, func() string {
				got := w.send(adminRequest(joining, http.MethodGet, "/v1/status", nil))
				return pendingUnless(got.status == http.StatusOK, got.String())
			})
		})
	})
}
