package life

import (
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestRulesAfterARestore: the cluster's rules, and not the backup's, delete restored events once
// they are set again.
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
			w.checkPreview()
			w.setRule("web/", 7)
			if w.failed() {
				return
			}
			w.restoreTable(w.backups[0], eventsTable)
			if n := w.renewRules(); n != 1 {
				w.violate(BrokenPromise, "the restore has suspended %d rules, want 1", n)
			}
			due := w.now()
			w.await(healPatience, 10*time.Second, w.unappliedSince(due))
			w.requireDeletes(due)
			w.readEverything()
		})
	})
}

// checkPreview counts the streams from which seven days for web/* delete events, with web/1* as an exception.
func (w *world) checkPreview() {
	w.readEverything() // settles the appends whose clients have left
	planned := table{rules: map[string]int{"web/": 7, "web/1": 0}}
	losing := map[string]bool{}
	for stream, partition := range w.table(eventsTable).partitions {
		for _, r := range partition {
			if r.at.to.Before(planned.ruleCutoff(stream, w.now())) && !r.mayShow("", w.reader(w.settings.Replicas, w.now())) {
				losing[stream] = true
			}
		}
	}
	var plan client.RetentionChanged
	w.fetch(adminRequest(nil, http.MethodPost, rulesPath, client.RetentionChange{Streams: "web/*", Retention: "7d", DryRun: true}), &plan)
	if len(losing) == 0 || plan.Deletes == nil || plan.Deletes.Streams != len(losing) {
		w.violate(BrokenPromise, "%v lose events, and the preview is %s", losing, mustJSON(plan))
	}
}
