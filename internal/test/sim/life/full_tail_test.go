package life

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// A tail reads the rows that a replica lacks several times a second, and each read tries to repair them.
func TestTailDoesNotMultiplyHintsForAFullDisk(t *testing.T) {
	const events = 500
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = false
		w.settings.Hints = true
		w.settings.HintsMaxAge = time.Hour
		return w.live(func() {
			full, healthy := w.members()[0], w.members()[1]
			w.cluster.Disk(full.index).FillUpTo(200 << 20)
			time.Sleep(time.Minute)

			// The node follows the table for some seconds after this request has ended.
			tail := newRequest(http.MethodGet, "/v1/events")
			tail.to = healthy
			tail.query.Set("r", "all")
			tail.query.Set("wait", "1s")
			w.expect(w.send(tail), http.StatusOK)

			load := newRequest(http.MethodPost, "/v1/streams/orders/events")
			load.to = healthy
			load.setBody("application/x-ndjson", strings.Repeat(`{"data":1}`+"\n", events))
			w.expect(w.send(load), http.StatusOK)
			time.Sleep(5 * time.Second)

			var hints admin.Hints
			w.fetch(adminRequest(healthy, http.MethodGet, "/v1/hints", nil), &hints)
			if len(hints.Targets) != 1 || hints.Targets[0].Plain.Rows != events {
				w.violate(BrokenPromise, "want one hinted row for each of %d events, got %s", events, mustJSON(hints))
			}
		})
	})
}
