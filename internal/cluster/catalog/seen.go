package catalog

import (
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// LastSeen is the identity under which a member was last admitted here.
func (c *Catalog) LastSeen(node ring.NodeID) (Identity, bool) {
	c.peers.mu.Lock()
	defer c.peers.mu.Unlock()
	known := c.peers.known[node]
	if known == nil {
		return Identity{}, false
	}
	return known.shown, true
}

// CheckIdentity returns the *document.RefusedError with which Admit would refuse a member's store,
// boot number or clock ceiling. Unlike Admit it remembers nothing.
func (c *Catalog) CheckIdentity(id Identity) error {
	last, ok := c.LastSeen(id.Node)
	if !ok {
		return nil
	}
	return id.checkFollows(last)
}

// CountRefusal counts and logs a refusal that was decided elsewhere, as Admit does its own.
func (c *Catalog) CountRefusal(h wire.Hello, err error) { c.refused(h, err) }
