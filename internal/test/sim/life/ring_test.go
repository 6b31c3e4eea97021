package life

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
)

// If the model's replicas were wrong, it would excuse requests that must succeed, and no life would tell.
func TestRingHasTheReplicasThatReceiptsName(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	scenario(t, fiveNodes, func(w *world) {
		for _, strategy := range []string{ring.SimpleStrategy, ring.NetworkTopologyStrategy} {
			w.moving++
			w.setStrategy("dunlin", strategy)
			w.awaitTopology("change of replication")
			w.await(5*time.Minute, time.Second, func() string {
				w.tend()
				return pendingUnless(w.ring != nil, "the model has no ring")
			})
			for i := range 50 {
				name := fmt.Sprint("größe/", i)
				for _, r := range []*request{w.streamRequest(http.MethodDelete, name, ""), w.valueRequest(http.MethodDelete, "bucket", name)} {
					var modelled []string
					for _, m := range w.possibleReplicas(r.partition) {
						modelled = append(modelled, m.id)
					}
					slices.Sort(modelled)
					if named := w.replicasInReceipt(r); !slices.Equal(modelled, named) {
						t.Errorf("%s: %s went to %v, and the model has %v", strategy, r, named, modelled)
					}
				}
			}
		}
	})
}

func (w *world) replicasInReceipt(r *request) (nodes []string) {
	r.query.Set("receipt", "1")
	var written struct{ Receipt client.Receipt }
	_ = json.Unmarshal(w.send(r).body, &written) // a failure names no replicas
	for _, replica := range written.Receipt.Replicas {
		nodes = append(nodes, replica.Node)
	}
	slices.Sort(nodes)
	return nodes
}

// A false alarm: a shipper's request names one stream, and its refused records need the replicas of another.
func TestShipperAlsoNeedsTheStreamOfRefusedRecords(t *testing.T) {
	r := scenario(t, oneReplica, func(w *world) {
		w.idle(recovery / 4)
		w.stop(w.possibleReplicas(keyOf(eventsTable, refusedStream))[0])
		for range 60 {
			w.step(action{name: "ship CloudEvents", do: (*world).shipCloudEvents})
		}
	})
	if r.Happened["ring"] == 0 || r.Happened["excused failure"] == 0 {
		t.Errorf("no request has failed while the ring was known: %v", r.Happened)
	}
}
