package life

import (
	"testing"
	"time"
)

// A slow chore can outlast a partition, so that no step sees the partition in force.
func TestRecoveryCountsFromTheEndOfAFault(t *testing.T) {
	simulate(t, Options{Seed: 1798506626016}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.later("a slow chore", 0, func() bool {
				time.Sleep(time.Minute + recovery)
				return true
			})
			w.partition()
			w.tend()
			if w.healthy() {
				t.Error("the cluster counts as healthy at the moment when the partition ends")
			}
			time.Sleep(recovery + time.Second)
			if !w.healthy() {
				t.Error("the partition still excuses failures after the time for recovery")
			}
			w.probeForData(w.anyNode())
		})
	})
}
