package node

import (
	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// compresses is transport.Env.Compresses.
func (n *Node) compresses(call string) bool {
	if !n.cfg.InternodeCompression {
		return false
	}
	// The catalog has secrets beside names that users choose, so its compressed size could reveal them.
	return call == "" || call == wire.ChangesKind || antientropy.RespondsWithRows(call)
}
