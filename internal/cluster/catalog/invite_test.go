package catalog

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// invitation makes a token that is good until some time, and has the node's cluster know it.
func (n *node) invitation(token string, until time.Time) string {
	n.f.t.Helper()
	secret, err := invite.ReadToken(token)
	if err == nil {
		err = n.catalog.Invite(within(n.f.t, time.Minute), document.Invitation{Secret: secret, Expires: until}, time.Now())
	}
	if err != nil {
		n.f.t.Fatal(err)
	}
	return token
}

// TestInvitations: who proves to know a token that is good comes in, and all others hear what
// to do.
func TestInvitations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 71)
		nodes := f.cluster(3)
		defer func() { stopAll(nodes) }()
		for _, n := range nodes {
			n.token = "a-token-that-does-not-last-for-members" // of no use to others
			n.clock = time.Now()
		}
		token := nodes[0].invitation("dj-AAAAAAAAAAAAAAAAAAAAAAAAAA", time.Now().Add(time.Hour))
		join := func(token string, seeds ...string) error {
			joiner := f.node(9)
			joiner.token = token
			joiner.start()
			defer joiner.crash()
			return joiner.catalog.Joiner.Join(within(t, 20*time.Second), seeds)
		}
		for _, tc := range []struct{ token, want string }{
			{"dj-BBBBBBBBBBBBBBBBBBBBBBBBBB", `does not know the token: create one with "dunlin node invite"`},
			{nodes[0].token, "does not know the token"},
			{"short", "has 5 characters"},
		} {
			if err := join(tc.token, nodes[1].address); err == nil || !strings.Contains(err.Error(), tc.want) || !permanent(err) && len(tc.token) > 5 {
				t.Errorf("with %q: %v", tc.token, err)
			}
		}
		// The member that is asked may not have heard of the invitation yet.
		f.set(func() { f.drop = func(_, to, kind string) bool { return to == nodes[2].address && kind == callLearn } })
		late := nodes[0].invitation("dj-CCCCCCCCCCCCCCCCCCCCCCCCCC", time.Now().Add(time.Hour))
		if err := join(late, nodes[2].address); err != nil {
			t.Errorf("with a token that was made just now: %v", err)
		}
		f.heal()
		nodes[0].carry()
		for _, n := range nodes {
			n.clock = time.Now().Add(2 * time.Hour)
		}
		for _, token := range []string{token, late} {
			if err := join(token, nodes[1].address); err == nil || !strings.Contains(err.Error(), "this token expired at 2000-01-01 01:") {
				t.Errorf("with an old token: %v", err)
			}
		}
	})
}

// TestAnImpostorAtTheSeed: a node that does not know the token cannot have a joiner believe
// it, nor relay its proof.
func TestAnImpostorAtTheSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 72)
		nodes := f.cluster(1)
		impostor := newFabric(t, 73).node(5)
		f.set(func() { f.nodes[impostor.address] = impostor })
		impostor.token = "another-token-altogether-by-far"
		impostor.start()
		joiner := f.node(6).start()
		defer func() { stopAll([]*node{nodes[0], impostor, joiner}) }()
		if err := impostor.found(); err != nil {
			t.Fatal(err)
		}
		if err := joiner.catalog.Joiner.Join(within(t, 10*time.Second), []string{impostor.address}); err == nil || joiner.catalog.View() != nil {
			t.Errorf("it joins a cluster that does not know its token: %v", err)
		}
		// The impostor says yes to everything.
		secret, _ := invite.ReadToken("another-token-altogether-by-far")
		lies := nodes[0].catalog.local.current().encoded.Bundle(nil, bundleMax)
		for name, proof := range map[string]func(theirs wire.Hello, sent []byte) []byte{
			"no proof":          func(wire.Hello, []byte) []byte { return nil },
			"another token's":   func(h wire.Hello, _ []byte) []byte { return secret.Prove(invite.Member, h.Binding) },
			"the joiner's back": func(_ wire.Hello, sent []byte) []byte { return sent },
		} {
			f.set(func() { f.lie = func(h wire.Hello, sent []byte) ([]byte, []byte) { return proof(h, sent), lies } })
			err := joiner.catalog.Joiner.joinAt(within(t, time.Minute), impostor.address, &joinRequest{Member: joiner.catalog.member()})
			if err == nil || !strings.Contains(err.Error(), "does not know the join token") || joiner.catalog.View() != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// TestFoundingIsDoneOnce: where all nodes are started alike, one of them is told to found the
// cluster, and only where nobody can have one already.
func TestFoundingIsDoneOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 73)
		var nodes []*node
		var seeds []string
		for i := range 3 {
			nodes = append(nodes, f.node(i+1).start())
			seeds = append(seeds, nodes[i].address)
		}
		defer func() { stopAll(nodes) }()
		joined := make(chan error, 3)
		join := func(n *node) { joined <- n.catalog.Joiner.Join(within(t, time.Hour), seeds) }
		for _, n := range nodes {
			go join(n)
		}
		found := func(n *node) (bool, error) { return n.catalog.Joiner.Bootstrap(within(t, time.Minute), seeds, nil) }

		f.set(func() { f.drop = func(_, to, _ string) bool { return to == seeds[2] } })
		if ok, err := found(nodes[0]); ok || err == nil || !strings.Contains(err.Error(), "does not respond") {
			t.Errorf("one node may be in a cluster: %v, %v", ok, err)
		}
		f.heal()

		// Two at once: none or one, never two.
		clusters := make(chan bool, 2)
		for _, n := range nodes[:2] {
			go func() {
				ok, _ := found(n)
				clusters <- ok
			}()
		}
		if a, b := <-clusters, <-clusters; a && b {
			t.Fatal("two clusters were founded")
		} else if !a && !b {
			if ok, err := found(nodes[1]); !ok {
				t.Fatalf("nobody founds a cluster: %v", err)
			}
		}
		for range nodes {
			for wait := true; wait; {
				select {
				case err := <-joined:
					if wait = false; err != nil {
						t.Error(err)
					}
				case <-time.After(time.Second):
					for _, n := range nodes {
						if n.catalog.View() != nil {
							n.carry()
							break
						}
					}
				}
			}
		}
		f.settle(nodes)

		// It has lost its disk, and is told to found a cluster: there is one.
		nodes[0].crash()
		again := f.node(1).start()
		nodes[0] = again
		if ok, err := found(again); ok || err == nil || !strings.Contains(err.Error(), "already belongs to a cluster") {
			t.Errorf("a second cluster: %v, %v", ok, err)
		}
	})
}

// TestOneMemberIsWrong: it tells of a catalog that nobody has decided, or that another node is
// none any more. The others do not believe it; what a partition has left of a cluster has to.
func TestOneMemberIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 74)
		nodes := f.cluster(4)
		defer func() { stopAll(nodes) }()
		wrong, right := nodes[0].catalog, nodes[1].catalog
		d, err := wrong.Proposer.draft(wrong.local.current(), &proposal{change: withColumn("undecided")})
		if err != nil {
			t.Fatal(err)
		}
		tell := func() error {
			_, err := wrong.env.Caller.Control(within(t, time.Minute), nodes[1].address, callLearn, d.raw)
			return err
		}
		before := state(right)
		if err := tell(); err == nil || !strings.Contains(err.Error(), "was never agreed") || state(right) != before {
			t.Errorf("a document that nobody has decided is adopted: %v", err)
		}
		gone := false
		right.local.onGone = func(error) { gone = true }
		f.set(func() {
			f.refuse = func(from, by string) bool { return from == nodes[1].address && by == nodes[0].address }
		})
		if _, err := wrong.env.Caller.Control(within(t, time.Minute), nodes[1].address, callGone, nil); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		if gone {
			t.Error("a node ends because one member says that it is none")
		}
		f.set(func() { f.refuse = func(from, _ string) bool { return from == nodes[1].address } })
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		if !gone {
			t.Error("all members refuse a node, and it goes on")
		}
		f.set(func() { f.refuse = nil })
	})
}

// TestGossipKeyChanges when a node leaves, whose disk still has the old one.
func TestGossipKeyChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 75)
		nodes, joiner := f.joining()
		defer func() { stopAll(append(nodes, joiner)) }()
		before := nodes[0].catalog.Document()
		if err := nodes[0].catalog.Abort(within(t, time.Minute), before.Layout.Change.ID); err != nil {
			t.Fatal(err)
		}
		after := nodes[0].catalog.Document()
		if string(after.GossipKey) == string(before.GossipKey) {
			t.Error("the gossip key is the same after a node has gone")
		}
		kept := after.Clone()
		kept.GossipKey = before.GossipKey
		if err := before.CheckSuccessor(&kept); err == nil {
			t.Error("a voter takes a document that leaves the key to a node that has gone")
		}
	})
}
