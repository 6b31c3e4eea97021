package life

import (
	"fmt"
	"testing"
	"time"
)

// TestWrongClocks has an episode of each kind in a cluster with a retention period and a dropped table.
func TestWrongClocks(t *testing.T) {
	for _, c := range []struct {
		name  string
		seed  uint64
		wrong int
		clockEpisode
	}{
		{"all step ahead", threeReplicas, 3, clockEpisode{off: day, how: byStep, lasts: 70 * time.Second}},
		{"most step back", threeReplicas, 2, clockEpisode{off: -day, how: byStep, lasts: 20 * time.Second}},
		{"all leap", threeReplicas, 3, clockEpisode{off: year, how: byStep, lasts: 70 * time.Second}},
		{"two of five step", fiveNodes, 2, clockEpisode{off: 10 * time.Minute, how: byStep, lasts: 20 * time.Second}},
		{"one drifts", threeReplicas, 1, clockEpisode{off: 10 * driftStep, how: byDrift, lasts: 20 * time.Second}},
		{"all start ahead", threeReplicas, 3, clockEpisode{off: 13 * day, how: byPowerCut, lasts: deletionBegins}},
		{"all start far ahead", threeReplicas, 3, clockEpisode{off: longError, how: byPowerCut, lasts: deletionBegins}},
		{"most start far ahead", fiveNodes, 3, clockEpisode{off: longError, how: byPowerCut, lasts: 20 * time.Second}},
		{"all start behind", threeReplicas, 3, clockEpisode{off: -longError, how: byPowerCut, lasts: 20 * time.Second}},
		{"two of five start ahead", fiveNodes, 2, clockEpisode{off: day, how: byPowerCut, lasts: 20 * time.Second}},
		{"a single node leaps", oneNode, 1, clockEpisode{off: longError, how: byStep, lasts: 20 * time.Second}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() && c.name != "all step ahead" {
				t.Skip("the cluster must run for minutes")
			}
			report := scenario(t, c.seed, func(w *world) {
				for range 30 {
					w.appendLines()
					w.putValue()
				}
				time.Sleep(5 * time.Minute)
				w.empty(itemsTable)
				c.machines = w.members()[:c.wrong]
				w.liveClockEpisode(c.clockEpisode)
				w.readEverything()
			})
			expectHappened(t, report, "wrong clocks through "+string(c.how))
		})
	}
}

func TestFoundingWithWrongClocks(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	for _, off := range []time.Duration{day, -day} {
		t.Run(fmt.Sprint(off), func(t *testing.T) {
			report := simulate(t, Options{Seed: threeReplicas}, func(o Options) Report {
				w := newWorld(o)
				w.settings.FoundedOff = off
				return w.live(w.heal)
			})
			expectHappened(t, report, "wrong clocks through the founding", "healing")
		})
	}
}
