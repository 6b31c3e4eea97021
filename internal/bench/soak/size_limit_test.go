package soak

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestALoadStopsAtTheSizeLimit: other files take a disk over its limit during the run.
func TestALoadStopsAtTheSizeLimit(t *testing.T) {
	const capacity = 100 << 30
	simulate(t, 1, func(w *world) {
		w.Disk(0).Limit(capacity)
		time.Sleep(time.Minute) // the feature level rises
		limit := schema.Settings{MaxDiskPercent: new(50), MinRetention: new(72 * time.Hour)}
		w.must(w.nodes[0].SetTable(w.t.Context(), "dunlin.events", limit))
		w.cfg.Duration = time.Minute
		report := w.runWhile(func(func()) {
			time.Sleep(5 * time.Second)
			w.Disk(0).Occupy(capacity / 2)
		})
		w.expect(report, Incomplete, nil)
		if report.Events < 4*w.cfg.Rate || report.Events > 8*w.cfg.Rate || !strings.Contains(report.Error, "--cleanup") {
			w.t.Errorf("the load has written %d events, and ended with %q", report.Events, report.Error)
		}
		if _, err := Run(w.t.Context(), w.cfg); !errors.As(err, new(FlagError)) {
			w.t.Errorf("the run goes on over the limit: %v", err)
		}

		w.Disk(0).Occupy(0)
		w.expect(w.run(), Pass, nil)
	})
}
