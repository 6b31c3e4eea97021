package node

import (
	"log/slog"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestAnOlderViewRemovesNoPeer: a node that is still starting passes on the view that is visible,
// while the catalog adopts the next. If it dropped a joiner then, that join would never finish.
func TestAnOlderViewRemovesNoPeer(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Bootstrap = true
	assignFreePorts(t, &cfg.Listen.HTTPPort, &cfg.Listen.InternodePort, &cfg.Listen.GossipPort, &cfg.Listen.AdminPort, &cfg.Listen.CQLPort)
	env, err := SystemEnv(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	members := kit.Members(3)
	members[0].ID = n.Self()
	older := kit.Cluster(t, members[:2], 1).View()
	newer := kit.Cluster(t, members, 1).View()
	newer.Version = older.Version.Next()

	n.peers.Set(newer)
	n.peers.Set(older)
	if peers := n.transport.Status(); len(peers) != 2 {
		t.Errorf("the node has %d peers, want 2", len(peers))
	}
	if err := n.closeStores(); err != nil {
		t.Error(err)
	}
}
