package catalog

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// drain carries each change that the queue begins, until the queue is empty.
func (n *node) drain() {
	n.f.t.Helper()
	for began := time.Now(); len(n.catalog.Document().ReplicationChanges(document.Everybody)) > 0; time.Sleep(time.Second) {
		if time.Since(began) > 5*time.Minute {
			n.f.t.Fatalf("the queue stands still: %v", n.catalog.Document().ReplicationChanges(document.Everybody))
		}
		n.carry()
	}
}

func anywhere(factor int) ring.Placement {
	return ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": factor}}
}

func alterTo(keyspace string, factor int) schema.Change {
	return schema.AlterKeyspace(keyspace, schema.KeyspaceSettings{Replication: new(anywhere(factor))})
}

// TestQueueSurvivesCrashes: whichever node is gone after all have crashed, the others go on with the queue.
func TestQueueSurvivesCrashes(t *testing.T) {
	for gone := range 3 {
		synctest.Test(t, func(t *testing.T) {
			nodes := newFabric(t, 1).cluster(3)
			defer stopAll(nodes)
			keyspaces := []string{"a", "b", "c"}
			for i, name := range keyspaces {
				nodes[i].defines(schema.CreateKeyspace(name, anywhere(1)))
				nodes[i].defines(alterTo(name, 2))
			}
			for _, n := range nodes {
				n.crash()
			}
			for _, n := range nodes {
				n.start()
			}
			nodes[gone].crash()
			survivor := nodes[(gone+1)%3]
			survivor.drain()
			nodes[gone].start()
			for _, name := range keyspaces {
				if got := survivor.catalog.View().Keyspace(name).Replication; !got.Equal(anywhere(2)) {
					t.Errorf("without node %d, keyspace %s has %v", gone, name, got)
				}
			}
		})
	}
}

// TestQueueTakesConcurrentStatements: statements that are decided in one version all get a turn.
func TestQueueTakesConcurrentStatements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 2).cluster(3)
		defer stopAll(nodes)
		const count = 12
		results := make(chan error, count)
		for i := range count {
			nodes[0].defines(schema.CreateKeyspace(fmt.Sprint("k", i), anywhere(1)))
		}
		for i := range count {
			go func() { results <- define(t.Context(), nodes[i%3].catalog, alterTo(fmt.Sprint("k", i), 3)) }()
		}
		for range count {
			if err := <-results; err != nil {
				t.Fatal(err)
			}
		}
		nodes[0].drain()
		for _, k := range nodes[0].catalog.View().Keyspaces() {
			if k.Replication.Factor() != 3 {
				t.Errorf("keyspace %s has %v", k.Name, k.Replication)
			}
		}
	})
}
