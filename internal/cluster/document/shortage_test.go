package document

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// TestRefusedRemovalAdvisesWhatWorks follows the advice of the refusal.
func TestRefusedRemovalAdvisesWhatWorks(t *testing.T) {
	simple := func(factor int) map[string]int { return map[string]int{"": factor} }
	create := func(name string, factor int) schema.Change {
		return schema.CreateKeyspace(name, ring.Placement{Strategy: ring.SimpleStrategy, Factors: simple(factor)})
	}
	d := defined(t, loaded(t, 5, 3), create("a", 5), create("b", 4))
	alive := func(id ring.NodeID) bool { return id != kit.Node(4) && id != kit.Node(5) }
	removal := ask(client.KindRemove, 4, 5)

	if _, err := d.Begin(removal, alive); err == nil || !strings.Contains(err.Error(), "lower the replication of a, b (") || strings.Contains(err.Error(), "--join") {
		t.Errorf("with the queue: %v", err)
	}

	var err error
	for _, keyspace := range []string{"a", "b"} {
		d, err = d.Begin(&client.ChangeRequest{Kind: client.KindReplication, Keyspace: keyspace, Factors: simple(3), Queue: true}, alive)
		if err != nil {
			t.Fatal(err)
		}
	}
	if d, err = d.MakeWay(removal, alive); err != nil {
		t.Fatal(err)
	}
	if d, err = d.Begin(removal, alive); err != nil {
		t.Fatal(err)
	}
	if few := d.Shortages(true); len(few) > 0 {
		t.Errorf("the plan advises what was done already: %v", few)
	}
}
