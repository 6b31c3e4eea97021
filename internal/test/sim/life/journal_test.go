package life

import (
	"net/http"
	"testing"
	"time"
)

// TestEventsExpire reads a journal before and after the TTLs of its events end.
func TestEventsExpire(t *testing.T) {
	const stream = journalPrefix + "0"
	var found []int
	report := simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.takeSteps(12, []action{{"append an event with a TTL", 1, func(w *world) { w.appendExpiring(stream) }}})
			for _, wait := range []time.Duration{0, 200 * time.Second} {
				time.Sleep(wait)
				w.step(action{name: "read the journal", do: func(w *world) {
					r := w.streamRequest(http.MethodGet, stream, "/events")
					r.query.Set("r", "all")
					r.needs = w.settings.Replicas
					found = append(found, len(w.checkStream(r, stream, everyRow, r.needs)))
				}})
			}
		})
	})
	if report.Happened["append with the field expires"] == 0 || len(found) != 2 || found[0] == 0 || found[1] != 0 {
		t.Errorf("the reads have found %v events in a life with %v", found, report.Happened)
	}
}
