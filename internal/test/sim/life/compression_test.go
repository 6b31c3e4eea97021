package life

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Messages are compressed by the setting alone, also during a rolling upgrade from the previous release.
func TestCompressionFollowsTheSetting(t *testing.T) {
	for _, setting := range []bool{true, false} {
		t.Run(fmt.Sprint("setting=", setting), func(t *testing.T) {
			simulate(t, Options{Seed: threeReplicas}, func(o Options) Report {
				w := newWorld(o)
				w.onlyJournals = true
				w.settings.Release = schema.OldestFeatureLevel
				w.settings.Compression = setting
				expect := func() {
					// These are too few for a block, which is compressed already.
					w.step(action{name: "load a short journal", do: func(w *world) { w.loadJournal(40) }})
					w.sealJournals(1)
					w.askJournals(3)
					w.scrapeAll()
					if got := w.report.Happened["compressed message"] > 0; got != setting {
						t.Errorf("a message was compressed: %v", got)
					}
				}
				return w.live(func() {
					w.upgrade(expect)
					expect()
				})
			})
		})
	}
}
