package document

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// loaded is a document with so many members in one zone, and replicas.
func loaded(t *testing.T, members, factor int) Document {
	t.Helper()
	c := kit.Cluster(t, kit.Members(members), factor)
	return Document{
		Format: FormatOf(schema.OldestFeatureLevel), Cluster: c.Cluster, Name: "test", Version: c.Version, GossipKey: make([]byte, GossipKeyBytes), Schema: c.Schema, Layout: c.Layout,
	}
}

func alive(ids ...int) func(ring.NodeID) bool {
	return func(id ring.NodeID) bool {
		for _, i := range ids {
			if id == kit.Node(i) {
				return true
			}
		}
		return false
	}
}

// ask is a request for a change about some nodes.
func ask(kind string, ids ...int) *client.ChangeRequest {
	r := &client.ChangeRequest{Kind: kind}
	for i, id := range ids {
		if i == 0 {
			r.Node = kit.Node(id).String()
		} else {
			r.Nodes = append(r.Nodes, kit.Node(id).String())
		}
	}
	return r
}

// zone asks for a node's zone to change, replicas for the replicas of the built-in keyspace to.
func zone(id int, zone string) *client.ChangeRequest {
	r := ask(client.KindZone, id)
	r.Zone = zone
	return r
}

func replicas(factor int) *client.ChangeRequest {
	return &client.ChangeRequest{Kind: client.KindReplication, Keyspace: schema.BuiltinKeyspace, Factors: map[string]int{"dc1": factor}}
}

// refused is what keeps a change from being begun; up are alive.
func refused(d Document, r *client.ChangeRequest, up ...int) error {
	_, err := d.Begin(r, alive(up...))
	return err
}

// begun has a change begun.
func begun(t *testing.T, d Document, r *client.ChangeRequest) Document {
	t.Helper()
	next, err := d.Begin(r, alive())
	if err != nil {
		t.Fatal(err)
	}
	return follows(t, d, next)
}

// follows has a document checked as the next version, as a voter does.
func follows(t *testing.T, d, next Document) Document {
	t.Helper()
	next.Version = d.Version.Next()
	if d.Rekeys(&next) {
		next.GossipKey = bytes.Repeat([]byte{byte(next.Number)}, GossipKeyBytes)
	}
	read, err := Decode(encoded(t, &next, nil).Bundle(nil, 1<<30))
	if err == nil {
		err = d.CheckSuccessor(read.Doc)
	}
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// carried takes the change on its way to its end, or up to a phase.
func carried(t *testing.T, d Document, to ring.Phase) Document {
	t.Helper()
	for d.Layout.Change != nil && d.Layout.Change.Phase != to {
		next, err := d.Advance(0)
		if err != nil {
			t.Fatal(err)
		}
		d = follows(t, d, next)
	}
	return d
}

// TestRefusals: what makes no sense in a cluster's state is a conflict, with the reason.
func TestRefusals(t *testing.T) {
	four, single, few := loaded(t, 4, 3), loaded(t, 4, 1), loaded(t, 3, 3)
	changing := begun(t, four, ask(client.KindDecommission, 4))
	ordered := begun(t, four, ask(client.KindReplace, 3))
	shrunk := carried(t, changing, "")
	denser, moving := begun(t, loaded(t, 4, 2), replicas(3)), begun(t, four, zone(4, "z2"))
	for _, tc := range []struct {
		name string
		err  error
		want string
	}{
		{"removing a live node", refused(four, ask(client.KindRemove, 4), 1, 4), "is alive"},
		{"removing one of two that is alive", refused(loaded(t, 6, 3), ask(client.KindRemove, 4, 5), 5), "is alive"},
		{"removing below the replicas", refused(few, ask(client.KindRemove, 3), 1, 2), "too few"},
		{"removing the last replica", refused(single, ask(client.KindRemove, 4)), "last replicas of"},
		{"removing all three of some ranges", refused(loaded(t, 7, 3), ask(client.KindRemove, 5, 6, 7), 1, 2, 3, 4), "last replicas of"},
		{"removing a stranger", refused(four, ask(client.KindRemove, 10)), "not a member"},
		{"removing during a change", refused(changing, ask(client.KindRemove, 3)), "another topology change"},
		{"decommission below the replicas", refused(few, ask(client.KindDecommission, 3)), "too few"},
		{"a second decommission", refused(changing, ask(client.KindDecommission, 3)), "another topology change"},
		{"replacing a live node", refused(four, ask(client.KindReplace, 4), 4), "is alive"},
		{"replacing the last replica", refused(single, ask(client.KindReplace, 4), 1), "last replicas of"},
		{"replacing during a change", refused(changing, ask(client.KindReplace, 3)), "another topology change"},
		{"replacing before another is replaced", refused(ordered, ask(client.KindReplace, 4)), "is waiting for its replacement"},
		{"replacing one that has left", refused(shrunk, ask(client.KindReplace, 4)), "already removed (decommission)"},
		{"back to the old zone before the move is done", refused(moving, zone(4, "z1")), "another topology change"},
		{"back to the old factor before the change is done", refused(denser, replicas(2)), "another topology change"},
	} {
		if tc.err == nil || !strings.Contains(tc.err.Error(), tc.want) {
			t.Errorf("%s: %v, not %q", tc.name, tc.err, tc.want)
		}
		var conflict interface{ Conflict() bool }
		if tc.err != nil && !errors.Is(tc.err, ring.ErrChanging) && (!errors.As(tc.err, &conflict) || !conflict.Conflict()) {
			t.Errorf("%s: not a conflict: %v", tc.name, tc.err)
		}
	}
}

// TestMoreReplicasThanNodes: a keyspace may want them, and says so until nodes have joined,
// which it gets its replicas by.
func TestMoreReplicasThanNodes(t *testing.T) {
	d := carried(t, begun(t, loaded(t, 2, 1), replicas(3)), "")
	if few := d.Shortages(false); len(few) != 1 || few[0].Nodes != 2 || few[0].Factor != 3 || !strings.Contains(few[0].String(), "start 1 more with --join") {
		t.Errorf("two nodes for three replicas: %v", few)
	}
	next, err := WithMember(d, kit.Member(6), 1)
	if err != nil {
		t.Fatal(err)
	}
	d = carried(t, follows(t, d, next), "")
	r, err := ring.New(&d.Layout, d.Number, d.Schema.Placements())
	if err != nil || len(r.Replicas(0, 9)) != 3 || len(d.Shortages(false)) != 0 {
		t.Errorf("three nodes for three replicas: %v, %v", d.Shortages(false), err)
	}
}

// TestKeyspacesMeanwhile: keyspaces come and go in every phase of a change, also of one
// that gives others more replicas.
func TestKeyspacesMeanwhile(t *testing.T) {
	for _, phase := range []ring.Phase{ring.Announced, ring.Streaming, ring.Flipped} {
		d := carried(t, begun(t, loaded(t, 4, 2), replicas(3)), phase)
		next := d.Clone()
		next.Schema.Keyspaces = append([]schema.Keyspace{{Name: "early", Replication: ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 2}}}}, next.Schema.Keyspaces...)
		d = follows(t, d, next)
		next = d.Clone()
		next.Schema.Keyspaces = append(next.Schema.Keyspaces, schema.Keyspace{Name: "late", Replication: next.Schema.Keyspaces[0].Replication})
		next.Schema.Keyspaces = next.Schema.Keyspaces[1:]
		d = carried(t, follows(t, d, next), "")
		if got := d.Schema.Keyspace(schema.BuiltinKeyspace).Replication; got.Factors["dc1"] != 3 || got.Next != nil || d.Schema.Keyspace("late").Replication.Factors[""] != 2 {
			t.Errorf("%s: %+v", phase, d.Schema.Keyspaces)
		}
	}
}

// TestRepeated: what is on its way, or done, may be asked for again.
func TestRepeated(t *testing.T) {
	d := loaded(t, 6, 3)
	both := ask(client.KindRemove, 5, 6)
	d = begun(t, d, both)
	if err := refused(d, both); !errors.Is(err, ErrUnderway) {
		t.Errorf("on its way: %v", err)
	}
	d = carried(t, d, "")
	done := func(err error) bool { return errors.Is(err, ErrUnchanged) && !errors.Is(err, ErrUnderway) }
	if err := refused(d, both); !done(err) {
		t.Errorf("done: %v", err)
	}
	leave := ask(client.KindDecommission, 4)
	d = begun(t, d, leave)
	if err := refused(d, leave); !errors.Is(err, ErrUnderway) {
		t.Errorf("leaving: %v", err)
	}
	if err := refused(d, both); !done(err) {
		t.Errorf("done, while another change is on its way: %v", err)
	}
	if err := refused(d, zone(1, "z1")); !done(err) {
		t.Errorf("in that zone already, while another change is on its way: %v", err)
	}
	if err := refused(d, replicas(3)); !done(err) {
		t.Errorf("so many replicas already, while another change is on its way: %v", err)
	}
	d = carried(t, d, "")
	if err := refused(d, leave); !done(err) || len(d.Layout.Members) != 3 || len(d.Removed) != 3 {
		t.Errorf("left: %v; %d members, %d removed", err, len(d.Layout.Members), len(d.Removed))
	}
}

// TestGiveUp: a change that has flipped goes on without dead nodes, and no other does.
func TestGiveUp(t *testing.T) {
	d := loaded(t, 4, 3)
	leave, remove := ask(client.KindDecommission, 4), ask(client.KindRemove, 4)
	d = carried(t, begun(t, d, leave), ring.Streaming)
	if err := refused(d, remove); !errors.Is(err, ring.ErrChanging) {
		t.Errorf("a change that can be aborted goes on without a node: %v", err)
	}
	d = carried(t, d, ring.Flipped)
	if err := refused(d, remove, 4); err == nil || !strings.Contains(err.Error(), "is alive") {
		t.Errorf("a live node is given up: %v", err)
	}
	next := begun(t, d, remove)
	if err := refused(next, remove); !errors.Is(err, ErrUnderway) {
		t.Errorf("given up twice: %v", err)
	}
	m, _ := next.Member(kit.Node(4))
	if next.Layout.Change.WaitsFor(&m) || !d.Layout.Change.WaitsFor(&m) {
		t.Error("it is waited for all the same, or was not before")
	}
}

// TestReplaceTakesTheAddress: a new node may have that of the dead one that it replaces,
// and of nobody else.
func TestReplaceTakesTheAddress(t *testing.T) {
	d := loaded(t, 4, 3)
	joiner := kit.Member(10)
	joiner.Addresses = kit.Member(4).Addresses
	var taken *RefusedError
	if _, err := WithMember(d, joiner, 1); !errors.As(err, &taken) || taken.Reason != "address" {
		t.Errorf("the address of a member: %v", err)
	}
	dead := kit.Node(4)
	d.Replacing = &dead
	other := joiner
	other.Zone = "z2"
	if _, err := WithMember(d, other, 1); err == nil || !strings.Contains(err.Error(), `"z1"`) {
		t.Errorf("a replacement in another zone: %v", err)
	}
	next, err := WithMember(d, joiner, 1)
	if err != nil {
		t.Fatal(err)
	}
	if c := next.Layout.Change; c == nil || c.Kind != client.KindReplace || c.Replaces[joiner.ID] != dead || next.Replacing != nil {
		t.Errorf("%+v", c)
	}
	next.Number++
	if err := refused(next, ask(client.KindReplace, 4)); !errors.Is(err, ErrUnderway) {
		t.Errorf("on its way: %v", err)
	}
	next = carried(t, next, "")
	if err := refused(next, ask(client.KindReplace, 4)); !errors.Is(err, ErrUnchanged) || errors.Is(err, ErrUnderway) {
		t.Errorf("done: %v", err)
	}
}

// TestRemovedInsteadOfReplaced: the next node that joins takes a share of its own.
func TestRemovedInsteadOfReplaced(t *testing.T) {
	d, dead := loaded(t, 4, 3), kit.Node(4)
	d.Replacing = &dead
	d = carried(t, begun(t, d, ask(client.KindRemove, 4)), "")
	var err error
	if d, err = WithMember(d, kit.Member(10), 1); err != nil || d.Layout.Change.Kind != client.KindJoin {
		t.Errorf("%+v %v", d.Layout.Change, err)
	}
}

// TestRecovered: only what is lost is given up, and only once.
func TestRecovered(t *testing.T) {
	five := loaded(t, 5, 3)
	r := Recovery{By: kit.Node(1), Survivors: []ring.NodeID{kit.Node(1), kit.Node(2)}, Reason: "fire"}
	for _, c := range []struct {
		recovery Recovery
		up       []int
		want     string
	}{
		{r, []int{1, 2, 5}, "is alive, but would be declared dead"},
		{Recovery{By: kit.Node(3), Survivors: r.Survivors}, []int{1, 2}, "not among the survivors"},
		{Recovery{By: kit.Node(1), Survivors: []ring.NodeID{kit.Node(1), kit.Node(10)}}, []int{1, 2}, "is alive"},
		{Recovery{By: kit.Node(1), Survivors: []ring.NodeID{kit.Node(1), kit.Node(10)}}, []int{1}, "is not a member"},
		{Recovery{By: kit.Node(1), Survivors: []ring.NodeID{kit.Node(1), kit.Node(2), kit.Node(3)}}, []int{1, 2, 3}, "which is a majority"},
	} {
		if _, err := five.Recovered(c.recovery, alive(c.up...)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, not %q", c.recovery.Survivors, err, c.want)
		}
	}
	d, err := five.Recovered(r, alive(1, 2))
	if err != nil || len(d.Recoveries) != 1 || d.Recoveries[0].Generation != five.Generation+1 || d.Recoveries[0].Reason != "fire" {
		t.Fatal(d.Recoveries, err)
	}
	d.Version = schema.Version{Generation: d.Generation + 1, Number: d.Number + 1}
	for _, after := range []Document{d, carried(t, d, "")} {
		if _, err := after.Recovered(r, alive(1, 2)); !errors.Is(err, ErrUnchanged) {
			t.Errorf("recovered twice: %v", err)
		}
	}
}

// TestFirstNodesOfAZone: a lone one that would hold everything is refused; enough of
// them may come together.
func TestFirstNodesOfAZone(t *testing.T) {
	d := loaded(t, 9, 3)
	joiner := func(number int) ring.Member {
		m := kit.Member(number)
		m.Zone = "z2"
		return m
	}
	var refused *RefusedError
	if _, err := WithMember(d, joiner(10), 1); !errors.As(err, &refused) || refused.Reason != "zone" || !strings.Contains(err.Error(), "--join-count") {
		t.Fatalf("a lone node: %v", err)
	}
	var err error
	for i := range 3 {
		if d, err = WithMember(d, joiner(10+i), 3); err != nil {
			t.Fatal(err)
		}
		if left := d.Layout.Expects(); left != 2-i {
			t.Errorf("%d are expected after %d", left, i+1)
		}
		d.Number++
	}
	d = carried(t, d, "")
	if len(d.Layout.Members) != 12 {
		t.Errorf("%d members", len(d.Layout.Members))
	}
}

// TestReplaceOrderIsOld: a node that was to be replaced is back when the next one joins, and
// has the only replica of some ranges by now: it is not given up.
func TestReplaceOrderIsOld(t *testing.T) {
	d := loaded(t, 4, 2)
	back := kit.Node(4)
	d = begun(t, d, ask(client.KindReplace, 4))
	if err := refused(d, ask(client.KindReplace, 4)); !errors.Is(err, ErrPrepared) {
		t.Errorf("ordered again: %v", err)
	}
	d = carried(t, begun(t, d, replicas(1)), "")
	next, err := WithMember(d, kit.Member(10), 1)
	if err == nil && next.Layout.Change.Replaces[kit.Node(10)] == back {
		t.Error("the last replica of ranges is given up with a node that is back")
	}
}

// TestReplaceOrderOfARemovedNode: who was to be replaced is removed instead; others can
// join all the same.
func TestReplaceOrderOfARemovedNode(t *testing.T) {
	d := loaded(t, 5, 3)
	d = carried(t, begun(t, begun(t, d, ask(client.KindReplace, 5)), ask(client.KindRemove, 5)), "")
	if _, err := WithMember(d, kit.Member(10), 1); err != nil {
		t.Errorf("nobody can join any more: %v", err)
	}
}
