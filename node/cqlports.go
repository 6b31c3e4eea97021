package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/internal/replication/members"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/transport"
	"github.com/dunlindb/dunlin/wire"
)

// The control calls by which a node tells its peers of its CQL port. That a node is alive says
// too little: its port accepts later, and closes earlier.
const (
	callCQLAccepts = "cql/accepts"
	callCQLCloses  = "cql/closes"
)

const portCallTimeout = 500 * time.Millisecond

// cqlPorts is what peers have said of their CQL ports.
type cqlPorts struct {
	changed chan struct{} // one slot

	mu   sync.Mutex // guards said
	said map[ring.NodeID]cqlPort
}

// cqlPort is the port of one start of a node.
type cqlPort struct {
	start  uuid.UUID
	closes bool
}

func newCQLPorts() *cqlPorts {
	return &cqlPorts{changed: make(chan struct{}, 1), said: map[ring.NodeID]cqlPort{}}
}

// hear takes a call. A port that closes does not open again in the same start: such a call is late.
func (p *cqlPorts) hear(from wire.Hello, closes bool) {
	p.mu.Lock()
	if closes || p.said[from.Node].start != from.Start {
		p.said[from.Node] = cqlPort{from.Start, closes}
	}
	p.mu.Unlock()
	p.wake()
}

func (p *cqlPorts) wake() { conc.Signal(p.changed) }

// accepting returns the starts of those peers whose ports accept. What an earlier start has said does not count.
func (p *cqlPorts) accepting(peers []transport.PeerStatus) map[ring.NodeID]uuid.UUID {
	p.mu.Lock()
	defer p.mu.Unlock()
	starts := map[ring.NodeID]uuid.UUID{}
	for _, peer := range peers {
		if p.said[peer.ID] == (cqlPort{start: peer.Hello.Start}) {
			starts[peer.ID] = peer.Hello.Start
		}
	}
	return starts
}

// tellingPort is a job that tells each start of each peer once that this node's port accepts.
func (n *Node) tellingPort() func(context.Context) (idle bool, err error) {
	told := map[ring.NodeID]uuid.UUID{}
	return func(ctx context.Context) (idle bool, err error) {
		peers := slices.DeleteFunc(n.transport.Status(), func(p transport.PeerStatus) bool { return told[p.ID] == p.Hello.Start })
		for _, r := range n.tellPort(ctx, callCQLAccepts, peers) {
			if start, err := r.Get(); err == nil {
				told[r.Member] = start
			}
		}
		return true, nil
	}
}

// tellPort calls those of some peers that are connected. A reply is the start of the peer that has heard.
func (n *Node) tellPort(ctx context.Context, call string, peers []transport.PeerStatus) members.Replies[uuid.UUID] {
	starts := map[ring.NodeID]uuid.UUID{}
	for _, p := range peers {
		if p.Connected {
			starts[p.ID] = p.Hello.Start
		}
	}
	tell := func(ctx context.Context, id ring.NodeID) (uuid.UUID, error) {
		_, err := n.transport.ControlTo(ctx, id, call, nil)
		return starts[id], err
	}
	return members.Ask(ctx, members.Poll{Timeout: portCallTimeout}, slices.Collect(maps.Keys(starts)), tell)
}
