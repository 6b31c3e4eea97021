package node

import (
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/storage"
)

// TestConnectionsLeaveFilesForTheStores: however many clients connect, flushes find
// descriptors. Half as many connections again may wait for a place.
func TestConnectionsLeaveFilesForTheStores(t *testing.T) {
	c := DefaultConfig()
	c.Storage.MemoryBudget = 1 << 40 // so that files are what is short
	waiting := func(n int) int { return n + n/2 }
	taken := waiting(c.httpapi().Connections) + waiting(places(1)) + c.transport().Arriving + c.transport().Strangers
	if all := storage.OpenFiles(); taken >= all {
		t.Errorf("connections may take %d descriptors, and beside the stores' there are %d", taken, all)
	}
}

// TestEveryAddressIsNoName: a node that listens on 0.0.0.0 is not called so.
func TestEveryAddressIsNoName(t *testing.T) {
	c := Config{Listen: Listen{Host: "0.0.0.0"}, Advertise: Advertise{Host: "db1"}, HTTPHosts: []string{"db"}}
	if got := c.httpapi().Hosts; !slices.Equal(got, []string{"db1", "db"}) {
		t.Errorf("%q", got)
	}
	c.Listen.Host, c.Advertise.Host = "db2", ""
	if got := c.httpapi().Hosts; !slices.Contains(got, "db2") {
		t.Errorf("%q", got)
	}
}

// TestPeersAreSentWhatIsAdmitted: what the coordinator takes from clients must not be refused
// on the way to the replicas, which are all well.
func TestPeersAreSentWhatIsAdmitted(t *testing.T) {
	c := DefaultConfig()
	to := c.coordinator()
	if admitted, sent := to.InFlightBytes+to.StragglerBytes, int64(c.transport().QueueBytes); sent < admitted {
		t.Errorf("%d bytes of writes are admitted, and %d may be on their way to a peer", admitted, sent)
	}
}

func TestTransportFollowsCoresAndMemory(t *testing.T) {
	for _, c := range []struct {
		cores                int
		budget               int64
		readers, connections int
	}{
		{1, 64 << 20, 32, 1},
		{2, 16 << 30, 32, 1},
		{32, 160 << 20, 32, 1},
		{32, 640 << 20, 128, 2},
		{8, 4 << 30, 64, 2},
		{32, 16 << 30, 256, 8},
		{512, 1 << 62, 1024, 8},
	} {
		s := scaleTransport(transport.DefaultConfig(), c.cores, c.budget)
		if err := s.Validate(); err != nil || s.Readers != c.readers || s.DataConnections != c.connections {
			t.Errorf("%+v: %d readers, %d connections, %v", c, s.Readers, s.DataConnections, err)
		}
	}
}

func TestEveryBudgetSuitsEveryComponent(t *testing.T) {
	for budget := int64(64 << 20); budget <= 1<<62; budget += budget / 7 {
		for _, valueBytes := range []int{1, 1 << 20, 16 << 20} {
			c := DefaultConfig()
			c.Storage.MemoryBudget = budget
			c.Limits.ValueBytes = valueBytes
			for _, component := range []interface{ Validate() error }{
				c, c.storage(), c.coordinator(), c.transport(), c.hints(), c.antientropy(),
			} {
				if err := component.Validate(); err != nil {
					t.Fatalf("budget %d, values of %d: %v", budget, valueBytes, err)
				}
			}
			if s := c.httpapi(); min(s.Connections, s.Bulk.GrowthBytes) < 1 || s.MemoryBytes < 1<<20 || s.Tail.KeptBytes < 64<<10 {
				t.Fatalf("budget %d: HTTP has %+v", budget, s)
			}
			if s := c.cql(); min(s.Connections, s.Statements) < 1 || s.MemoryBytes < 1<<20 || c.HeapLimit() < budget/4 {
				t.Fatalf("budget %d: a heap of %d, CQL has %+v", budget, c.HeapLimit(), s)
			}
		}
	}
}

// TestNamedBudgetIsTheLeastThatHoldsTheFiles, to a step.
func TestNamedBudgetIsTheLeastThatHoldsTheFiles(t *testing.T) {
	for stores := int64(20 << 20); stores < 64<<30; stores += stores / 3 {
		c := DefaultConfig()
		c.Storage.MemoryBudget = c.budgetFor(stores)
		if got := c.storage().Memory; got < stores || got > stores+20<<20 {
			t.Errorf("a budget of %d gives the stores %d bytes, and they need %d", c.Storage.MemoryBudget, got, stores)
		}
	}
}
