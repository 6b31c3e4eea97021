package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
)

// The control calls by which a node tells its peers of its CQL port.
const (
	callCQLAccepts = "cql/accepts"
	callCQLCloses  = "cql/closes"
)

const cqlPortsTimeout = 500 * time.Millisecond

// cqlPorts lets nodes tell each other whether their CQL ports accept connections. That a node is alive says
// too little: its port accepts later, and closes earlier. Only what a peer's present start has said counts,
// and nothing is stored.
//
// TellAccepts belongs to one goroutine; the other methods are safe for concurrent use.
type cqlPorts struct {
	transport *transport.Transport
	changed   chan struct{}             // one slot
	told      map[ring.NodeID]uuid.UUID // the start of each peer that has heard that this node accepts

	mu   sync.Mutex // guards said
	said map[ring.NodeID]peerPort
}

func newCQLPorts(t *transport.Transport) *cqlPorts {
	return &cqlPorts{transport: t, changed: make(chan struct{}, 1), told: map[ring.NodeID]uuid.UUID{}, said: map[ring.NodeID]peerPort{}}
}

// peerPort is the port of one start of a node.
type peerPort struct {
	start  uuid.UUID
	closes bool
}

// Hear takes a call. A port that closes does not open again in the same start: such a call is late.
func (p *cqlPorts) Hear(from wire.Hello, closes bool) {
	p.mu.Lock()
	if closes || p.said[from.Node].start != from.Start {
		p.said[from.Node] = peerPort{from.Start, closes}
	}
	p.mu.Unlock()
	p.Wake()
}

// Changed is signalled when drivers may have to be told of a change.
func (p *cqlPorts) Changed() <-chan struct{} { return p.changed }

// Wake signals Changed.
func (p *cqlPorts) Wake() { conc.Signal(p.changed) }

// Accepting returns the starts of those peers whose ports accept. What an earlier start has said does not count.
func (p *cqlPorts) Accepting() map[ring.NodeID]uuid.UUID {
	peers := p.transport.Status()
	p.mu.Lock()
	defer p.mu.Unlock()
	starts := map[ring.NodeID]uuid.UUID{}
	for _, peer := range peers {
		if p.said[peer.ID] == (peerPort{start: peer.Hello.Start}) {
			starts[peer.ID] = peer.Hello.Start
		}
	}
	return starts
}

// TellAccepts is a job that tells each start of each peer once that this node's port accepts.
func (p *cqlPorts) TellAccepts(ctx context.Context) (idle bool, err error) {
	peers := slices.DeleteFunc(p.transport.Status(), func(peer transport.PeerStatus) bool { return p.told[peer.ID] == peer.Hello.Start })
	for _, r := range p.tell(ctx, callCQLAccepts, peers) {
		if start, err := r.Get(); err == nil {
			p.told[r.Member] = start
		}
	}
	return true, nil
}

// TellCloses tells the connected peers that this node's port is about to close.
func (p *cqlPorts) TellCloses(ctx context.Context) { p.tell(ctx, callCQLCloses, p.transport.Status()) }

// tell calls those of some peers that are connected. A reply is the start of the peer that has heard.
func (p *cqlPorts) tell(ctx context.Context, call string, peers []transport.PeerStatus) members.Replies[uuid.UUID] {
	starts := map[ring.NodeID]uuid.UUID{}
	for _, peer := range peers {
		if peer.Connected {
			starts[peer.ID] = peer.Hello.Start
		}
	}
	tell := func(ctx context.Context, id ring.NodeID) (uuid.UUID, error) {
		_, err := p.transport.ControlTo(ctx, id, call, nil)
		return starts[id], err
	}
	return members.Ask(ctx, members.Poll{Timeout: cqlPortsTimeout}, slices.Collect(maps.Keys(starts)), tell)
}
