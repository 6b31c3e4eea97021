package soak

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestADiskThatLosesSyncedWritesFailsTheRun: the other replicas have every write, so no read finds the loss.
func TestADiskThatLosesSyncedWritesFailsTheRun(t *testing.T) {
	simulate(t, 3, func(w *world) {
		w.cfg.Duration = 40 * time.Second
		report := w.runWhile(func(func()) {
			time.Sleep(10 * time.Second)
			w.Kill(2, true, 0) // an honest disk
			w.Start(2)
			time.Sleep(5 * time.Second) // between two steps of the node's history
			older := w.Disk(2).Copy()
			time.Sleep(500 * time.Millisecond)
			w.Kill(2, true, 0)
			w.Disk(2).Restore(older)
			w.Start(2)
		})
		w.expect(report, Loss, defects{"disks unsynced": 1})
		if example := report.Checks[checkDisks].Examples; len(example) != 1 || !strings.Contains(example[0], w.Address(2).String()) {
			w.t.Errorf("the report names %q", example)
		}
		w.expect(w.check(), Loss, defects{"disks unsynced": 1})

		// An earlier run's loss is not this run's.
		w.cfg.Ledger += ".second"
		w.cfg.Seed++
		w.cfg.Duration = 4 * time.Second
		w.expect(w.run(), Pass, nil)
	})
}

func TestALostConditionalWriteIsFound(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.expect(w.run(), Pass, nil)
		l := w.ledger()
		if l.Counter < 10 {
			w.t.Fatalf("the counter is at %d", l.Counter)
		}
		time.Sleep(time.Second)
		w.must(w.client.Put(w.t.Context(), l.Plan.name(), counterKey, client.Value{Data: []byte("3")}, 0, ""))
		w.expect(w.check(), Loss, defects{"conditions stale": 1})
	})
}
