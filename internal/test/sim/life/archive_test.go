package life

import (
	"context"
	"maps"
	"testing"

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
