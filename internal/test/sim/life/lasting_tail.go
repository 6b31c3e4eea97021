package life

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"
)

// deliveryPatience is how long after a healing an event may still be on its way to consumers. A replica
// that has got it behind a watermark first asks the others, and then appends it again.
const deliveryPatience = 75 * time.Second

// lastingTail follows all streams with the default level, and keeps its cursor for the whole life:
// through every fault, and through TRUNCATE, undrop, merge and restore.
type lastingTail struct {
	cursor    string // empty: it has not begun
	delivered map[eventName]bool
}

// pollLastingTail reports whether the request has succeeded.
func (w *world) pollLastingTail() bool {
	t := &w.lasting
	if t.cursor == "" {
		*t = lastingTail{cursor: "start", delivered: map[eventName]bool{}}
	}
	r := newRequest(http.MethodGet, "/v1/events")
	r.query.Set("after", t.cursor)
	r.query.Set("wait", "500ms")
	r.to = w.connectedNode()
	r.polls = true
	got := w.send(r)
	if !w.expect(got, http.StatusOK) {
		return false
	}
	for _, line := range decodeLines[tailLine](w, got, got.body) {
		if name, marker := nameOf(line.Stream, line.Data); marker != "" {
			t.delivered[name] = true
		}
		if line.After != "" {
			t.cursor = line.After
		}
	}
	return true
}

// undelivered describes an event that a read at a quorum must find, and that a consumer of some streams
// has not got; "": there is none. After a healing that is each event that has survived, whatever its
// level was, and also if its write has failed.
func (w *world) undelivered(includes func(stream string) bool, has func(eventName) bool) string {
	t, by := w.table(eventsTable), w.reader(w.settings.quorum(), w.now())
	for _, stream := range t.names() {
		if !includes(stream) {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(t.partitions[stream])) {
			if r := t.partitions[stream][key]; !has(eventName{stream, key}) && !r.mayShow("", by) {
				return fmt.Sprintf("event %s of %.40q: %s", key, stream, r)
			}
		}
	}
	return ""
}

// drainLastingTail needs a cluster that has healed.
func (w *world) drainLastingTail() {
	for began := time.Now(); !w.failed() && w.pollLastingTail(); {
		missing := w.undelivered(isModelled, func(name eventName) bool { return w.lasting.delivered[name] })
		if missing == "" {
			w.happened("drained tail")
			return
		}
		if time.Since(began) > deliveryPatience {
			w.violate(WrongData, "a tail that has run since the start has never got %s", missing)
		}
	}
}

func (w *world) drainConsumers() {
	w.drainLastingTail()
	w.drainGroup()
}
