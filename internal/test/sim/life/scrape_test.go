package life

import "testing"

// TestScrapes has Prometheus scrape the queries and the nodes of a protected cluster, also after a crash.
func TestScrapes(t *testing.T) {
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		return w.live(func() {
			w.takeSteps(30, sideActions())
			w.takeSteps(60, []action{{"scrape a query", 1, (*world).scrapeEvents}})
			w.step(action{name: "crash", do: (*world).crash})
			w.scrape(w.connectedNode())
		})
	})
	expectHappened(t, report, "scrape", "scrape with a mistake", "scrape with the parameter tenant")
}
