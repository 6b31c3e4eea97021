package node

import (
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
)

// newConsumerGroups builds the store of consumer groups, and exports their metrics.
func (n *Node) newConsumerGroups() *groupstore.Monitor {
	now := func() time.Time { return n.wall.Now().Add(n.clock.Lead()) } // cursors and leases follow a lead
	monitor := &groupstore.Monitor{Store: &groupstore.Store{Catalog: n.catalog, Coordinator: n.coordinator, Now: now, Log: n.log}}
	n.env.Registry.MustRegister(monitor)
	return monitor
}
