package catalog

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// TestGoneWithoutTheLastDocument: a node that leaves and misses the document which
// says that it has is told so by a refusal. It knows why, and after a restart too.
func TestGoneWithoutTheLastDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 41)
		nodes := f.cluster(4)
		defer func() { stopAll(nodes) }()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		stays, leaves := nodes[0], nodes[3]
		id := leaves.catalog.Self()
		if err := stays.catalog.Change(ctx, &client.ChangeRequest{Kind: client.KindDecommission, Node: id.String()}, nobody); err != nil {
			t.Fatal(err)
		}
		change := stays.catalog.Document().Layout.Change.ID
		for _, from := range []ring.Phase{ring.Announced, ring.Streaming, ring.Flipped} {
			if from == ring.Flipped {
				f.settle(nodes)
				f.set(func() { f.drop = func(_, to, _ string) bool { return to == leaves.address } })
			}
			if err := stays.catalog.Advance(ctx, change, from, 1); err != nil {
				t.Fatal(err)
			}
		}
		f.heal()
		m, _ := leaves.catalog.Document().Member(stays.catalog.Self())
		if err := leaves.catalog.Learner.pull(ctx, m); err == nil {
			t.Fatalf("a node that has left may pull: %v", err)
		}
		time.Sleep(time.Minute) // it asks by itself
		leaves.crash()
		var gone *document.GoneError
		if _, err := leaves.open(); !errors.As(err, &gone) || !gone.Wanted() {
			t.Errorf("a node that has left starts again: %v", err)
		}
	})
}

// TestGivenUpWhileLeaving: a node that is lost during its decommission has not handed over its
// ranges. It must not end as if it had, since its directory may hold the only copy of some data.
func TestGivenUpWhileLeaving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 44)
		nodes := f.cluster(4)
		defer func() { stopAll(nodes) }()
		stays, leaves := nodes[0], nodes[3]
		request := &client.ChangeRequest{Kind: client.KindDecommission, Node: leaves.catalog.Self().String()}
		if err := stays.catalog.Change(within(t, time.Minute), request, nobody); err != nil {
			t.Fatal(err)
		}
		f.settle(nodes)
		nodes[2].crash()
		f.set(func() { f.drop = func(_, to, _ string) bool { return to == leaves.address } })
		survivors := []ring.NodeID{stays.catalog.Self(), nodes[1].catalog.Self()}
		if err := stays.catalog.Recovery.Recover(within(t, time.Minute), survivors, "fire", time.Now(), nobody); err != nil {
			t.Fatal(err)
		}
		f.heal()
		m, _ := leaves.catalog.Document().Member(stays.catalog.Self())
		if err := leaves.catalog.Learner.pull(within(t, time.Minute), m); wire.RefusalKind(err) != kindGivenUp {
			t.Fatalf("a node that was given up pulls: %v", err)
		}
		leaves.crash()
		_, err := leaves.open()
		if gone, ok := errors.AsType[*document.GoneError](err); !ok || gone.Kind != client.KindRecover {
			t.Errorf("a node that was given up starts again: %v", err)
		}
	})
}

// TestTheGossipKeyIsNotLeftToWhoGoes: a node votes on the document that takes it out, and so
// has that on its disk.
func TestTheGossipKeyIsNotLeftToWhoGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 42)
		nodes := f.cluster(4)
		defer func() { stopAll(nodes) }()
		stays, leaves := nodes[0], nodes[3]
		if err := stays.catalog.Change(within(t, time.Minute), &client.ChangeRequest{Kind: client.KindDecommission, Node: leaves.catalog.Self().String()}, nobody); err != nil {
			t.Fatal(err)
		}
		change := stays.catalog.Document().Layout.Change.ID
		for _, from := range []ring.Phase{ring.Announced, ring.Streaming, ring.Flipped} {
			f.settle(nodes)
			if err := stays.catalog.Advance(within(t, time.Minute), change, from, 1); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		var known acceptorRecord
		text, _, _ := leaves.meta.Get(acceptorKey)
		if err := json.Unmarshal(text, &known); err != nil {
			t.Fatal(err)
		}
		for _, n := range nodes[:3] {
			key := n.catalog.Document().GossipKey
			if bytes.Contains(known.State.Value, []byte(base64.StdEncoding.EncodeToString(key))) {
				t.Errorf("%s goes on with a gossip key that a node which has left knows", n.address)
			}
		}
	})
}

// TestWhoIsDroppedIsNotTold: while a member begins to serve by a document, a node that is not in
// it any more cannot have it.
func TestWhoIsDroppedIsNotTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 43)
		nodes, joiner := f.joining()
		defer func() { stopAll(append(nodes, joiner)) }()
		stays := nodes[0]
		before := stays.catalog.Document()
		m, _ := before.Member(stays.catalog.Self())
		asked := false
		stays.adopt = func(*schema.View) error {
			asked = true
			body, err := json.Marshal(before.Version)
			if err != nil {
				return err
			}
			var answer pullAnswer
			if text, err := control(within(t, time.Minute), joiner.catalog.env.Caller, m, callPull, body); err == nil && json.Unmarshal(text, &answer) == nil && len(answer.Document) > 0 {
				t.Error("a node that was dropped is told the next gossip key")
			}
			return nil
		}
		if err := stays.catalog.Abort(within(t, time.Minute), before.Layout.Change.ID); err != nil || !asked {
			t.Fatal(err, asked)
		}
		stays.adopt = nil
	})
}
