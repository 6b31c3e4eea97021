package node

import (
	"log/slog"
	"testing"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// TestJoiningNodeBlamesNobody: members dial it before it has the catalog. A member that took its
// refusal for a verdict on itself would stop taking writes, if it has no other peer.
func TestJoiningNodeBlamesNobody(t *testing.T) {
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Bootstrap = true // it is a member only once it runs
	cfg.ReplicationFactor = 1
	assignFreePorts(t, &cfg.Listen.HTTPPort, &cfg.Listen.InternodePort, &cfg.Listen.GossipPort, &cfg.Listen.AdminPort, &cfg.Listen.CQLPort)
	env, err := SystemEnv(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	err = n.newServer().admit(wire.Hello{Node: uuid.New(), Cluster: uuid.New()})
	if wire.RefusalKind(err) != copyguard.KindStarting {
		t.Errorf("a member's hello is refused with kind %q: %v", wire.RefusalKind(err), err)
	}
	if err := n.closeStores(); err != nil {
		t.Error(err)
	}
}

// TestOlderDirectoryIsRefusedByKind: the node's own hello stands in for a member's, so that only the catalog judges it.
func TestOlderDirectoryIsRefusedByKind(t *testing.T) {
	n := runSingleNode(t)
	later := n.admission.Hello()
	later.Boot++
	if err := n.catalog.Admission.Admit(later); err != nil {
		t.Fatal(err)
	}
	err := n.newServer().admit(n.admission.Hello())
	if wire.RefusalKind(err) != copyguard.KindOlderDirectory {
		t.Errorf("an earlier start is refused with kind %q: %v", wire.RefusalKind(err), err)
	}

	later.Store = uuid.Nil
	if err := n.newServer().admit(later); err == nil || wire.RefusalKind(err) == copyguard.KindOlderDirectory {
		t.Errorf("a hello without a store id is refused with kind %q: %v", wire.RefusalKind(err), err)
	}
}
