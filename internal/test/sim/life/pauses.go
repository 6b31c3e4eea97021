package life

import (
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// pauseSettles covers a sync interval, and a worker that has to try several nodes.
const pauseSettles = 20 * time.Second

// pauseGroup pauses the group under its running workers. The next audit shows that no event was skipped.
// A pause without an end stays over some steps, and drainGroup ends it at the latest.
func (w *world) pauseGroup() {
	seconds := oneOf(w.extra, 0, 0, 5, 60)
	var g client.Group
	if w.currentGroup() == nil || !w.askGroup(http.MethodPost, groupPath+"/pause", map[string]int{"seconds": seconds}, &g) {
		return
	}
	if g.Pause == nil || g.Pause.Until.IsZero() != (seconds == 0) {
		w.violate(BrokenPromise, "after a pause of %d s, the consumer group has %s", seconds, mustJSON(g.Pause))
	}
	w.happened("paused group")
	paused := w.group
	w.later("ending the pause of the consumer group", pauseSettles, func() bool {
		if w.currentGroup() == paused {
			w.checkPause(g)
			w.unpauseGroup()
		}
		return true
	})
}

// checkPause requires that no part has got an owner since a pause began, if that pause still holds.
func (w *world) checkPause(before client.Group) {
	var now client.Group
	if !w.askGroup(http.MethodGet, groupPath, nil, &now) || now.Pause == nil || before.Pause == nil || !now.Pause.Since.Equal(before.Pause.Since) {
		return
	}
	if !now.Pause.Until.IsZero() || w.mayHaveLostRows() { // one node's wrong clock can end a pause for a while
		return
	}
	for i, p := range now.Positions {
		if p.Worker != "" && p.Worker != before.Positions[i].Worker && before.Positions[i].Worker != "" {
			w.violate(BrokenPromise, "part %d of the paused consumer group has passed to %s", p.Part, p.Worker)
		}
	}
	w.happened("lasting pause")
}

func (w *world) unpauseGroup() {
	var g client.Group
	if w.currentGroup() != nil && w.askGroup(http.MethodPost, groupPath+"/unpause", struct{}{}, &g) && g.Pause != nil {
		w.violate(BrokenPromise, "the consumer group is still paused: %s", mustJSON(g.Pause))
	}
}
