package life

import "testing"

// TestDeletesBetweenPages dwells on queries that a node has read ahead for.
func TestDeletesBetweenPages(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	actions := []action{
		{"delete between two pages", 10, (*world).deleteBetweenPages},
		{"append lines", 5, (*world).appendLines},
		{"delete a stream", 2, (*world).deleteStream},
		{"crash", 1, (*world).crash},
	}
	report := simulate(t, Options{Seed: max(*seedFlag, threeReplicas)}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.takeSteps(80, actions)
			w.heal()
		})
	})
	expectHappened(t, report, deleteAheadOfBatch)
}
