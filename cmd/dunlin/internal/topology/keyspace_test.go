package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring"
)

func TestReplicationRequest(t *testing.T) {
	for _, c := range []struct {
		strategy, argument string
		want               string
	}{
		{ring.SimpleStrategy, "2", "SimpleStrategy map[:2] true"},
		{ring.SimpleStrategy, "east=3", "NetworkTopologyStrategy map[east:3] true"},
		{ring.SimpleStrategy, "north=3", `there is no datacenter "north"; there are east, west`},
		{ring.NetworkTopologyStrategy, "east=3,west=2", "NetworkTopologyStrategy map[east:3 west:2] true"},
		{ring.NetworkTopologyStrategy, "3", "give a number for each"},
	} {
		s := admin.Status{Members: []admin.Member{{Datacenter: "west"}, {Datacenter: "east"}}}
		r, err := replicationRequest(s, "shop", c.strategy, c.argument)
		got := fmt.Sprintf("%s %v %v", r.Strategy, r.Factors, r.Queue)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, %s: got %s, want %s", c.strategy, c.argument, got, c.want)
		}
	}
}

// queuedStatus has a keyspace in an intermediate step, and another behind it.
func queuedStatus(change *client.ChangeProgress) admin.Status {
	from := client.Replication{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 3}}
	in := func(n int) client.Replication {
		return client.Replication{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{"dc1": n}}
	}
	s := admin.Status{Change: change, ReplicationChanges: []client.ReplicationChange{{Keyspace: "b", State: client.ReplicationQueued, From: from, To: in(3)}}}
	if change != nil && change.Kind == client.KindReplication {
		step := client.ReplicationChange{Keyspace: "a", State: client.ReplicationCopying, From: from, To: in(3), Step: new(in(4))}
		s.ReplicationChanges = append([]client.ReplicationChange{step}, s.ReplicationChanges...)
	}
	return s
}

func TestAbortNamesWhatKeyspacesAreLeftWith(t *testing.T) {
	const b = "\n  keyspace b keeps SimpleStrategy 3 and does not get dc1=3\n"
	for want, change := range map[string]*client.ChangeProgress{
		"cancelled: the queued changes of replication" + b:                                                nil,
		"aborted: join (change 7); the layout is as it was before\n":                                      {ID: 7, Kind: "join", Phase: "streaming"},
		"aborted: replication (change 7)\n  keyspace a keeps SimpleStrategy 3 and does not get dc1=3" + b: {ID: 7, Kind: "replication", Phase: "streaming"},
		"cancelled: the queued changes of replication\n  keyspace a finishes its step to dc1=4, which has cut over, and does not get dc1=3" + b: {
			ID: 7, Kind: "replication", Phase: "flipped",
		},
	} {
		aborted, err := wouldAbort(queuedStatus(change))
		aborted.Aborted = true
		var out strings.Builder
		if err == nil {
			err = printAborted(&out, aborted)
		}
		if err != nil || out.String() != want {
			t.Errorf("got %v\n%swant\n%s", err, &out, want)
		}
	}
}

// TestLayoutStatusBetweenSteps: a script that waits for "no change is in progress" must not go on.
func TestLayoutStatusBetweenSteps(t *testing.T) {
	var out strings.Builder
	if err := printLayoutStatus(&out, queuedStatus(nil)); err != nil || out.String() != "replication of keyspace b, from SimpleStrategy 3 to dc1=3: queued\n" {
		t.Errorf("got %v\n%s", err, &out)
	}
}
