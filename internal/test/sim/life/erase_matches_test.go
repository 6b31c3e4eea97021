package life

import (
	"fmt"
	"testing"
	"time"
)

// TestErasureByAQuery erases owners from sealed journals, some of whose events have changed since. A node
// crashes during the wait.
func TestErasureByAQuery(t *testing.T) {
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		w.settings.LateCompactions = true
		return w.live(func() {
			w.sealJournals(4)
			w.takeSteps(12, []action{{"amend a journal", 1, (*world).amendJournal}})
			w.takeSteps(3, []action{{"erase what a query finds", 1, (*world).eraseMatches}})
			w.aside(w.tourErasureByQuery)
			w.askJournals(10)
			w.step(action{name: "crash", do: (*world).crash})
			w.await(healPatience, 5*time.Second, func() string {
				w.tend()
				return w.unfinishedChores()
			})
			w.askJournals(10)
		})
	})
	expectHappened(t, report, "match deleted", "erasure by the cluster", "erasure")
}

// tourErasureByQuery drives all three routes with their header, whichever journal is drawn.
func (w *world) tourErasureByQuery() {
	for i := range 3 {
		w.loadJournalUntil(fmt.Sprint(journalPrefix, i), w.now(), 2)
	}
	w.eraseMatchesAs("a")
}
