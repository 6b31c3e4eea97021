package life

import (
	"testing"
	"time"
)

// TestBatchesAndExpiries dwells on values, for long enough that some expire, while nodes crash.
func TestBatchesAndExpiries(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	actions := append(valueActions(), action{"get a value", 4, (*world).getValue}, action{"read many", 1, (*world).readMany})
	report := scenario(t, threeReplicas, func(w *world) {
		for step := 1; step <= 200 && !w.failed(); step++ {
			w.step(drawAction(w.script, actions))
			if step%70 == 0 {
				w.step(action{name: "crash", do: (*world).crash})
			}
			time.Sleep(thinkTime)
		}
		w.heal()
	})
	expectHappened(t, report, "value of a batch", "expiry that was kept", "exact expiry that was read")
}
