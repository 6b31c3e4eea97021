package life

import (
	"testing"
	"time"
)

// Rows are in kept logs for seconds only, so random lives seldom damage them more than once.
func TestDamagedLoggedRows(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	r := scenario(t, threeReplicas, func(w *world) {
		for range 4 {
			w.step(action{name: "damage logged rows", do: func(w *world) { w.damageLoggedRows(w.members()[0]) }})
			w.idle(time.Minute)
			w.eraseStream("orders")
			w.heal()
		}
	})
	if r.Happened["damaged logged rows"] < 2 {
		t.Errorf("too few logs were kept: %v", r.Happened)
	}
}
