package life

import (
	"testing"
	"time"
)

// TestSharedReads reads many keys at a time from replicas that crashes have left behind.
func TestSharedReads(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	actions := append(valueActions(), action{"read many", 20, (*world).readMany})
	report := scenario(t, threeReplicas, func(w *world) {
		for step := 1; step <= 240 && !w.failed(); step++ {
			w.step(drawAction(w.script, actions))
			if step%60 == 0 {
				w.scrape(w.connectedNode())
				w.step(action{name: "crash", do: (*world).crash})
			}
			time.Sleep(thinkTime)
		}
		w.heal()
	})
	for _, level := range []string{"one", "local_one", "quorum", "local_quorum", "each_quorum", "all"} {
		expectHappened(t, report, sharedRead("served", level))
	}
	expectHappened(t, report, sharedRead("repeated", "all"))
}
