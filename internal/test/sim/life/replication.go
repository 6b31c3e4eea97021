package life

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring"
)

// alterKeyspaces changes the strategies of keyspaces several times in a row, and may abort that. The
// factor stays, since the model has only one, but rows move wherever zones make the strategies differ.
func (w *world) alterKeyspaces() {
	if w.moving > 0 || w.outage() || w.fragileMachine() != nil {
		return
	}
	w.moving++
	wanted := map[string]string{}
	for range 2 + w.draw.IntN(4) {
		keyspace := oneOf(w.draw, "life", "dunlin")
		wanted[keyspace] = oneOf(w.draw, ring.SimpleStrategy, ring.NetworkTopologyStrategy)
		w.setStrategy(keyspace, wanted[keyspace])
	}
	if w.chance(3) {
		w.abortReplication()
		clear(wanted)
	}
	w.later("waiting for the changes of replication", 5*time.Second, func() bool {
		var layout admin.Layout
		if w.unsettledMembers() != "" || !w.fetch(adminRequest(w.connectedNode(), http.MethodGet, "/v1/layout", nil), &layout) {
			return false
		}
		for _, k := range layout.Keyspaces {
			if want, asked := wanted[k.Keyspace]; asked && k.Strategy != want || k.ReplicationFactor != w.settings.Replicas {
				w.violate(BrokenPromise, "keyspace %s has %s with %d replicas, after %q was asked for", k.Keyspace, k.Strategy, k.ReplicationFactor, want)
			}
		}
		w.moving--
		w.happened("change of replication")
		return true
	})
}

// setStrategy asks by CQL or by the admin API. A change in progress is no reason for a refusal.
func (w *world) setStrategy(keyspace, strategy string) {
	if w.chance(2) {
		w.define(fmt.Sprintf("ALTER KEYSPACE %s WITH replication = {'class': '%s', 'replication_factor': %d}", keyspace, strategy, w.settings.Replicas))
		return
	}
	change := client.ChangeRequest{
		Kind: client.KindReplication, Keyspace: keyspace, Strategy: strategy, Factors: map[string]int{"datacenter1": w.settings.Replicas}, Queue: true,
	}
	w.insist("a change of replication", func(to *machine) bool {
		return w.expect(w.send(adminRequest(to, http.MethodPost, "/v1/layout/changes", change)), http.StatusOK, http.StatusAccepted)
	})
}

// abortReplication empties the queue. Only a step that has cut over may be left, and refuse the abort.
func (w *world) abortReplication() {
	w.insist("aborting the changes of replication", func(to *machine) bool {
		got := w.send(adminRequest(to, http.MethodDelete, "/v1/layout/change", nil))
		if got.status != http.StatusConflict && !w.expect(got, http.StatusOK) {
			return false
		}
		status := w.status(to)
		if status == nil {
			return false
		}
		queued := slices.ContainsFunc(status.ReplicationChanges, func(c client.ReplicationChange) bool { return !c.InLastStep() })
		if queued || status.Change != nil && status.Change.Phase != string(ring.Flipped) {
			w.violate(BrokenPromise, "a change of replication has outlasted its abort: %s", mustJSON(status.ReplicationChanges))
		}
		w.happened("abort of replication")
		return true
	})
}
