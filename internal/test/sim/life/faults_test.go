package life

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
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
			if w.healthy(time.Now()) {
				t.Error("the cluster counts as healthy at the moment when the partition ends")
			}
			time.Sleep(recovery + time.Second)
			if !w.healthy(time.Now()) {
				t.Error("the partition still excuses failures after the deadline")
			}
			w.probeForData(w.anyNode())
		})
	})
}

// A node measures its disk once a second, so it may accept a delete that it has no room to carry out.
// The node must free the stream once it has room for deletes again.
func TestDeleteJustAfterADiskLosesItsReserve(t *testing.T) {
	simulate(t, Options{Seed: 1, Eras: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			full := w.members()[0]
			w.loadLargeStream(false)
			time.Sleep(5 * time.Minute)
			for range 40 { // the node must record the hashes of these rows before it comes to the stream
				w.putValue()
				time.Sleep(time.Second)
			}
			w.cluster.Disk(full.index).FillUpTo(4 << 20)
			for _, stream := range w.tables[eventsTable].names() {
				r := w.streamRequest(http.MethodDelete, stream, "")
				r.query.Set("w", "all")
				w.deleteWholeStream(r, stream, promise{})
			}
			time.Sleep(reclaimPatience)
			w.cluster.Disk(full.index).FillUpTo(200 << 20)
			w.await(2*reclaimPatience, time.Second, func() string {
				left := len(markersIn(w.allMarkers(), w.rowFiles(full)...))
				return pendingUnless(left < 1000, "the node keeps the deleted stream")
			})
		})
	})
}

// The unfinished merge of an older copy holds a newer copy too, but only until the older one is forgotten.
func TestHeldTableIsNoUnfinishedMerge(t *testing.T) {
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			truncate := func() (uint32, *offlineTable) {
				w.empty(valuesTable)
				id := slices.Max(slices.Collect(maps.Keys(w.offline)))
				return id, w.offline[id]
			}
			olderID, older := truncate()
			for patience := time.Millisecond; !older.unfinished && patience < time.Second; patience += time.Millisecond {
				w.mergeTable(olderID, patience)
			}
			newerID, newer := truncate()
			listed, _ := w.listOffline(w.anyNode())
			if !slices.ContainsFunc(listed, func(o client.OfflineTable) bool { return o.ID == newerID && o.Merging }) {
				t.Errorf("the older merge does not hold table %d: %s", newerID, mustJSON(listed))
			}
			w.noteUnfinished(newer, newerID, w.anyNode())
			if newer.unfinished {
				t.Error("the model expects the end of a merge that nobody has begun")
			}
		})
	})
}

// A node whose disk hangs must not make a large request wait while batch after batch fails.
func TestHungNodeRefusesALargeRequestAtOnce(t *testing.T) {
	scenario(t, threeReplicas, func(w *world) {
		hung := w.machines[0]
		w.idle(recovery / 4)
		w.hang(hung, time.Minute)
		w.idle(2 * hangNoticed)
		r := newRequest(http.MethodPost, "/v1/streams/orders/events")
		r.to = hung
		r.setBody("application/x-ndjson", strings.Repeat(`{"data":"`+strings.Repeat("x", 1000)+`"}`+"\n", 3000))
		if got := w.send(r); got.status != http.StatusServiceUnavailable || got.took > atOnce/4 {
			t.Errorf("after %s: %s", got.took, got)
		}
	})
}

// The first group creates a table. A node whose disk hangs cannot store that change of the catalog.
func TestHungNodeRefusesARequestForANewTableAtOnce(t *testing.T) {
	scenario(t, threeReplicas, func(w *world) {
		hung := w.machines[0]
		w.idle(recovery / 4)
		w.hang(hung, time.Minute)
		w.idle(2 * hangNoticed)
		create := newRequest(http.MethodPut, groupPath)
		create.to = w.machines[1]
		create.setBody("application/json", mustJSON(client.GroupConfig{Prefix: groupPrefix}))
		w.expect(w.send(create), http.StatusOK)
		r := newRequest(http.MethodGet, groupPath)
		r.to = hung
		if got := w.send(r); got.status != http.StatusServiceUnavailable || got.took > atOnce/4 {
			t.Errorf("after %s: %s", got.took, got)
		}
	})
}
