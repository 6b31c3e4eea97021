package life

import (
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestRulesAfterARestore: the cluster's rules, and not the backup's, delete restored events. Without
// faults the model can require those deletes, which in a random life it only allows.
func TestRulesAfterARestore(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			for range 60 {
				w.appendLines()
			}
			w.setRule("orders", 1)
			w.backUp()
			w.setRule("orders", dropRule)
			w.setRule("web/1", 0)
			var plan client.RetentionChanged
			w.fetch(adminRequest(nil, http.MethodPost, rulesPath, client.RetentionChange{Streams: "web/*", Retention: "7d", DryRun: true}), &plan)
			w.setRule("web/", 7)
			if len(w.backups) == 0 || plan.Deletes == nil {
				w.violate("%d backups, and the preview %s", len(w.backups), mustJSON(plan))
				return
			}
			w.restoreTable(w.backups[0], eventsTable)
			due := w.now()
			w.await(healPatience, 10*time.Second, w.unappliedRules)
			if streams := w.requireDeletes(due); streams == 0 || streams != plan.Deletes.Streams {
				w.violate("%d streams lose events, and the preview was %s", streams, mustJSON(plan))
			}
			w.readEverything()
		})
	})
}

// requireDeletes acknowledges the deletes of the events that were due at a time, and counts their streams.
func (w *world) requireDeletes(at time.Time) int {
	t := w.table(eventsTable)
	streams := map[string]bool{}
	for stream, partition := range t.partitions {
		for _, r := range partition {
			if r.at.to.Before(t.ruleCutoff(stream, at)) {
				r.versions[len(r.versions)-1].promise = promise{acknowledged: true, copies: w.settings.Replicas}
				streams[stream] = true
			}
		}
	}
	return len(streams)
}
