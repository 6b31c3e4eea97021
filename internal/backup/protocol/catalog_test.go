package protocol

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// TestBackupHasNoIntermediateReplication: a restore creates a keyspace with its next replication.
func TestBackupHasNoIntermediateReplication(t *testing.T) {
	factor := func(n int) ring.Placement {
		return ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": n}}
	}
	for blocked, want := range map[string]int{"": 3, "no such datacenter": 4} {
		var c Catalog
		c.AddKeyspace(schema.Keyspace{Name: "k", Replication: factor(4), Queued: &schema.QueuedReplication{To: factor(3), Blocked: blocked}})
		if k := c.Keyspaces[0]; k.Queued != nil || k.Replication.After().Factor() != want {
			t.Errorf("blocked by %q: the backup has %+v", blocked, k)
		}
	}
}
