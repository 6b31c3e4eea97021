package life

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

// A life has few steps of the group, and few of them meet a fault. Here workers run all the time, while
// one node after another is cut off and later gets its hints.
func TestWorkersHandleOrDeadLetterEachEvent(t *testing.T) {
	if testing.Short() {
		t.Skip("long: the short lives have workers too")
	}
	const rounds = 16
	r := simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Hints = true
		w.settings.HintsMaxAge = time.Hour
		appends := slices.Repeat([]func(){w.appendEvent, w.appendLines, w.appendLargeEvent}, 3)
		round := append(appends, w.consume, w.partition)
		return w.live(func() {
			time.Sleep(recovery + time.Second) // until then, the nodes' starts excuse repeats
			for _, do := range slices.Repeat(round, rounds) {
				w.step(action{name: "work with the group", do: func(*world) { do() }})
				time.Sleep(thinkTime)
			}
			w.await(2*time.Minute, time.Second, func() string {
				w.tend()
				return pendingUnless(len(w.chores) == 0, "a node is still cut off")
			})
			w.endWorkers()
			w.drainGroup()
			w.replayDeadLetters() // which must find none left
		})
	})
	for _, event := range []string{"complete group", "dead letter", "dead letter of two events", "drained group", "replayed dead letter"} {
		if r.Happened[event] == 0 && !t.Failed() {
			t.Errorf("this life had no %s", event)
		}
	}
}

func (w *world) appendLargeEvent() {
	d := w.newDraft(groupPrefix + "large")
	w.fill(d, w.settings.EventBytes-300-w.settings.KeyBytes)
	w.sendLines(newRequest(http.MethodPost, "/v1/events"), []*draft{d}, true, w.tables[eventsTable].promiseOf(w.settings.quorum()))
}
