package life

import "testing"

// TestDenseBatches dwells on blocks, beside reads, deletes, erasures and crashes.
func TestDenseBatches(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	actions := append(denseActions(),
		action{"read a stream", 6, (*world).readStream},
		action{"search events", 3, (*world).searchEvents},
		action{"count events", 3, (*world).countEvents},
		action{"tail", 3, (*world).tail},
		action{"delete an event", 3, (*world).deleteEvent},
		action{"delete a stream", 2, (*world).deleteStream},
		action{"erase a stream", 1, (*world).erase},
		action{"read a partition", 3, (*world).readPartition},
		action{"delete rows", 2, (*world).deleteRows},
		action{"crash", 1, (*world).crash})
	report := simulate(t, Options{Seed: max(*seedFlag, threeReplicas)}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		return w.live(func() {
			w.takeSteps(150, actions)
			w.heal()
		})
	})
	expectHappened(t, report, blockStoredWhole, blockDecoded, "dense batch by CQL", "dense batch that was sent again", "dense batch that must replace nothing")
}
