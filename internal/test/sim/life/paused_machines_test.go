package life

import (
	"testing"
	"time"
)

func TestPausedMachines(t *testing.T) {
	for _, c := range []struct {
		name string
		seed uint64
	}{{"three nodes", threeReplicas}, {"five nodes", fiveNodes}} {
		t.Run(c.name+", a minority", func(t *testing.T) {
			if testing.Short() && c.seed == fiveNodes {
				t.Skip("the cluster must run for minutes")
			}
			report := scenario(t, c.seed, func(w *world) {
				for range 6 {
					w.await(5*time.Minute, time.Second, func() string {
						w.tend()
						return pendingUnless(len(w.chores) == 0 && w.healthy(time.Now()), "the last pause has not ended")
					})
					w.step(action{name: "pause a minority", do: (*world).pauseMinority})
				}
			})
			expectHappened(t, report, "write that had to overrule a later timestamp", "TTL that had to begin in the present")
		})
		t.Run(c.name+", a majority", func(t *testing.T) {
			if testing.Short() {
				t.Skip("the cluster must run for minutes")
			}
			report := scenario(t, c.seed, func(w *world) {
				for range 2 {
					w.heal()
					w.step(action{name: "pause a majority", do: (*world).pauseMajority})
				}
			})
			expectHappened(t, report, "write that had to overrule a later timestamp", "wrong clocks through a pause")
		})
	}
}
