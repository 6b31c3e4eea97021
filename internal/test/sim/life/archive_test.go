package life

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
)

// TestArchiveOutlastsATruncate: the events of a pruned backup stay, though no later backup has them.
func TestArchiveOutlastsATruncate(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a whole cluster")
	}
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			for range 2 {
				w.empty(eventsTable)
				for range 15 {
					w.appendLines()
				}
				w.backUpOnce()
			}
			before := w.searchArchive()
			pruned, err := w.repo.Prune(context.Background(), backup.PruneOptions{KeepEvents: w.archivePeriod(), Now: w.now()})
			if err != nil || len(pruned.Events.Extracted) != 1 || len(before) == 0 || !maps.Equal(w.searchArchive(), before) {
				w.violate(WrongData, "a prune of %d events: %+v, %v", len(before), pruned.Events, err)
			}
		})
	})
}

// TestArchiveBesideErasureAndSizeLimit: with windows of an hour, erased events leave the archive, and
// the windows that a size limit drops stay.
func TestArchiveBesideErasureAndSizeLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("the cluster must run for minutes")
	}
	report := simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.EventsWindow = time.Hour
		return w.live(func() {
			for range 100 {
				w.appendLines()
			}
			for i := range 3 { // whichever journal an erasure draws
				w.loadJournalUntil(fmt.Sprint(journalPrefix, i), w.now(), 10)
			}
			w.backUpOnce()
			w.takeSteps(3, []action{{"erase what a query finds", 1, (*world).eraseMatches}})
			w.backUpOnce()
			time.Sleep(6 * time.Minute)
			w.squeeze(eventsTable, 3, 16<<10)
			time.Sleep(squeezeTime)
			w.backUpOnce()
			w.tend()
			time.Sleep(2 * time.Minute) // the cutoff moves back
			w.backUpOnce()
			archived := w.searchArchive()
			if _, err := w.repo.Prune(context.Background(), backup.PruneOptions{KeepEvents: w.archivePeriod(), Now: w.now()}); err != nil {
				w.violate(BrokenPromise, "prune: %v", err)
			}
			w.checkPrunedArchive(archived)
		})
	})
	expectHappened(t, report, "match deleted", "event left the archive", "retention by size", "event only in the archive", "erasure from the archive")
}
