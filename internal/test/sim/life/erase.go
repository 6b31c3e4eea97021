package life

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// erasure is a deleted stream whose bytes the operator waits to be gone.
type erasure struct {
	stream  string
	at      int64
	markers []string
}

func (w *world) erase() {
	if w.settings.Nodes == 1 {
		return // a node without a peer delays tombstone GC by a day
	}
	e := &erasure{stream: w.drawStream()}
	e.markers = markersOf(w.tables[eventsTable].partitions[e.stream])
	r := w.streamRequest(http.MethodDelete, e.stream, "")
	r.query.Set("sloppy", "false")
	got := w.deleteWholeStream(r, e.stream, promise{acknowledged: true, copies: w.settings.quorum()})
	var written client.Appended
	if got.status != http.StatusOK || !w.decode(got, got.body, &written) {
		return
	}
	e.at = written.Timestamp
	w.erasures = append(w.erasures, e)
	w.later("erasing a stream", 0, func() bool { return !slices.Contains(w.erasures, e) || w.isErased(e) })
}

// isErased asks whether an erasure is complete, and then searches all files for the stream's events.
func (w *world) isErased(e *erasure) bool {
	r := w.streamRequest(http.MethodGet, e.stream, "/erased")
	r.query.Set("at", strconv.FormatInt(e.at, 10))
	if w.chance(2) {
		r.query.Set("timeout", "5s")
	}
	var progress struct{ Erased bool }
	if !w.fetch(r, &progress) || !progress.Erased {
		return false
	}
	for _, m := range w.members() {
		for _, file := range w.cluster.Disk(m.index).Files(dataDir) {
			if held := markersIn(e.markers, file); len(held) > 0 {
				w.violate("%.40q is reported as erased, and %s of machine %d has its events %v", e.stream, file.Path, m.index, held)
			}
		}
	}
	w.happened("erasure")
	return true
}

// reclaimPatience is the minute that the manual promises, and time for a node to notice its disk.
const reclaimPatience = 90 * time.Second

// freeSpace follows the manual for a full disk: it deletes the largest stream, and expects the full
// node to free that stream's space.
func (w *world) freeSpace(m *machine) {
	t := w.table(eventsTable)
	by := w.reader(w.settings.Replicas, w.now())
	var largest string
	var markers []string
	for _, stream := range t.names() {
		live := map[string]*row{}
		for key, r := range t.partitions[stream] {
			if !r.mayShow("", by) {
				live[key] = r
			}
		}
		if all := markersOf(live); len(all) > len(markers) {
			largest, markers = stream, all
		}
	}
	before := len(markersIn(markers, w.rowFiles(m)...))
	if before < 1000 { // a smaller stream is not worth a compaction
		return
	}
	r := w.streamRequest(http.MethodDelete, largest, "")
	r.query.Set("w", "all")
	r.query.Set("sloppy", "false")
	if w.deleteWholeStream(r, largest, promise{acknowledged: true, copies: w.settings.Replicas}).status != http.StatusOK {
		return
	}
	started := m.started
	w.later("waiting for a full node to free a stream", reclaimPatience, func() bool {
		if !m.full || m.down || m.damaged || m.started != started || w.tables[eventsTable] != t {
			return true
		}
		if after := len(markersIn(markers, w.rowFiles(m)...)); after > before/2 {
			w.violate("the full machine %d still has %d of %d events of %.40q, %s after its delete", m.index, after, before, largest, reclaimPatience)
		}
		w.happened("space freed on a full disk")
		return true
	})
}
