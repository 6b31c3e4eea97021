package life

import (
	"slices"
	"testing"
	"time"
)

// A life with an unreadable sector in each file of rows of one node. Random lives draw that fault seldom.
func TestUnreadableSectors(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	for _, lasts := range []time.Duration{0, 20 * time.Second} {
		simulate(t, Options{Seed: 1, Eras: 1}, func(o Options) Report {
			w := newWorld(o)
			return w.live(func() {
				w.loadLargeStream(false)
				time.Sleep(5 * time.Minute)
				m := w.members()[0]
				w.stop(m)
				files := slices.DeleteFunc(w.rowFiles(m), isVital)
				if len(files) == 0 {
					t.Error("no file has only rows")
				}
				for _, f := range files {
					w.wearOut(m, f, len(f.Content)/2, lasts)
				}
				w.startDamaged(m)
				w.heal()
				if w.cluster.Disk(m.index).FailedReads() == 0 {
					t.Errorf("no read has met a sector that is unreadable for %s", lasts)
				}
			})
		})
	}
}
