package life

import "testing"

func TestWrongSettingsOfSenders(t *testing.T) {
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.takeSteps(300, []action{
				{"ship JSON", 4, (*world).shipJSON},
				{"ship logs", 1, (*world).shipLogs},
				{"ship CloudEvents", 1, (*world).shipCloudEvents},
				{"append an event", 2, (*world).appendEvent},
				{"append lines", 2, (*world).appendLines},
			})
			w.heal()
		})
	})
	for _, event := range []string{"shipment with wrong times", "shipment with a wrong key"} {
		if report.Happened[event] == 0 && !t.Failed() {
			t.Errorf("this life had no %s", event)
		}
	}
}
