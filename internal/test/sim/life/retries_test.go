package life

import "testing"

func TestRetriesUndoNothing(t *testing.T) {
	report := scenario(t, threeReplicas, func(w *world) {
		for _, story := range lostResponses() {
			w.step(action{name: "lose a response", do: func(w *world) { w.loseResponse(story) }})
		}
	})
	expectHappened(t, report, "batch of which one event was superseded", "batch of which one value was superseded")
	if got, want := report.Happened["retry that was superseded"], len(lostResponses()); got != want {
		t.Errorf("%d of %d retries were superseded", got, want)
	}
}
