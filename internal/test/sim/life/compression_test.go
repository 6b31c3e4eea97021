package life

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A member of release 0.5 would close the connection at a compressed message.
func TestCompressionNeedsTheSettingAndTheFeatureLevel(t *testing.T) {
	for _, setting := range []bool{true, false} {
		t.Run(fmt.Sprint("setting=", setting), func(t *testing.T) {
			simulate(t, Options{Seed: threeReplicas}, func(o Options) Report {
				w := newWorld(o)
				w.onlyJournals = true
				w.settings.Release = schema.FeatureCompression - 1
				w.settings.Compression = setting
				expect := func(want bool) {
					w.sealJournals(1)
					w.askJournals(3)
					w.scrapeAll()
					if got := w.report.Happened["compressed message"] > 0; got != want {
						t.Errorf("the cluster is upgraded: %v; a message was compressed: %v", w.upgraded, got)
					}
				}
				return w.live(func() {
					w.upgrade(func() { expect(false) })
					expect(setting)
				})
			})
		})
	}
}
