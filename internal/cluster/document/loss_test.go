package document

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// withSingle adds a keyspace that has one replica.
func withSingle(d Document, name string) Document {
	d = d.Clone()
	single := ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 1}}
	d.Schema.Keyspaces = append(d.Schema.Keyspaces, schema.Keyspace{Name: name, Replication: single})
	return d
}

func accepting(r *client.ChangeRequest) *client.ChangeRequest {
	r.AcceptDataLoss = true
	return r
}

// TestAcceptanceIsForWhatWasShown: a keyspace that is created between the order to replace a node
// and the new node's join needs an acceptance of its own.
func TestAcceptanceIsForWhatWasShown(t *testing.T) {
	d := withSingle(loaded(t, 4, 3), "shown")
	d.Format = NewestFormat()
	d = withSingle(begun(t, d, accepting(ask(client.KindReplace, 4))), "later")
	_, err := WithMember(d.Clone(), kit.Member(10), 1)
	if err == nil || !strings.Contains(err.Error(), "keyspace later") || strings.Contains(err.Error(), "keyspace shown") {
		t.Fatalf("the join: %v", err)
	}
	if err := refused(d, ask(client.KindReplace, 4)); err == nil || errors.Is(err, ErrPrepared) {
		t.Errorf("ordered again without the acceptance: %v", err)
	}
	next, err := WithMember(begun(t, d, accepting(ask(client.KindReplace, 4))), kit.Member(10), 1)
	if err != nil || next.Replacing != nil || next.ReplacingLoses != nil {
		t.Errorf("after the acceptance: replacing %v, losing %v: %v", next.Replacing, next.ReplacingLoses, err)
	}
}

// TestLostNodeIsReplacedAtAnyFeatureLevel: it keeps the level from rising, and a cluster with as
// many nodes as replicas cannot remove it instead.
func TestLostNodeIsReplacedAtAnyFeatureLevel(t *testing.T) {
	d := withSingle(loaded(t, 3, 3), "single")
	d.Format = FormatOf(schema.OldestFeatureLevel)
	next, err := WithMember(begun(t, d, accepting(ask(client.KindReplace, 3))), kit.Member(10), 1)
	if err != nil || next.Layout.Change.Kind != client.KindReplace {
		t.Fatalf("the join: %v", err)
	}
}

func TestAcceptanceLiftsNoOtherRefusal(t *testing.T) {
	d := withSingle(loaded(t, 4, 3), "single")
	for want, err := range map[string]error{
		"is alive": refused(d, accepting(ask(client.KindRemove, 4)), 4),
		"too few":  refused(d, accepting(ask(client.KindRemove, 3, 4))),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if left := carried(t, begun(t, d, accepting(ask(client.KindRemove, 4))), "").Layout.Members; len(left) != 3 {
		t.Errorf("%d members are left", len(left))
	}
}

func TestQuorumLosses(t *testing.T) {
	members := kit.Members(6)
	for i := 3; i < 6; i++ {
		members[i].Datacenter = "dc2"
	}
	c := kit.Cluster(t, members, 3)
	d := withSingle(Document{Version: c.Version, Schema: c.Schema, Layout: c.Layout}, "single")
	for _, c := range []struct {
		lost []int
		want string
	}{
		{[]int{1}, "[] 0"}, // the keyspace with one replica is a matter of Losses
		{[]int{1, 4}, "[] 0"},
		{[]int{4, 5}, "[{dunlin dc2 1024}] 1024"},
		{[]int{1, 2, 4, 5}, "[{dunlin  1024} {dunlin dc1 1024} {dunlin dc2 1024}] 1024"},
	} {
		var ids []ring.NodeID
		for _, number := range c.lost {
			ids = append(ids, kit.Node(number))
		}
		losses, ranges, err := d.QuorumLosses(ids...)
		if got := fmt.Sprint(losses, ranges); got != c.want || err != nil {
			t.Errorf("without %v: %s, want %s: %v", c.lost, got, c.want, err)
		}
	}
}
