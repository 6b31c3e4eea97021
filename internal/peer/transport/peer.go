package transport

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// peer is one node as others ask it: who it is, where it may be, and a line for each kind
// of request.
type peer struct {
	ID    ring.NodeID
	t     *Transport
	local bool
	// recorded is the address that SetPeers gave; guarded by t.mu.
	recorded string
	back     chan struct{} // the peer has dialled us: it can be dialled again at once
	stop     context.CancelFunc

	requests *line   // groups, reads, listings
	calls    *line   // control calls; nil of this node
	lanes    []*line // more lines like requests
	lines    []*line // all of these

	mu        sync.Mutex // guards addresses
	addresses []string   // where it may be; it is dialled at the first

	synced syncedStarts

	writeTurn, readTurn atomic.Uint32 // for pickLane

	// A moving average over the lines for data, ns. Of two samples at once, one may be lost.
	latency atomic.Int64

	clock         atomic.Int64 // what it last showed, less t.now(), ns; 0: nothing yet
	clockAhead    atomic.Int64 // the value of its clock, of its physical time, ns
	clockIsSkewed atomic.Bool
	hello         atomic.Pointer[wire.Hello]
	unreachable   atomic.Bool  // the last dial got no TCP connection
	graceUntil    atomic.Int64 // by t.now(); until then a failed connection is no cause for a warning
}

func newPeer(t *Transport, p Peer) *peer {
	made := &peer{
		ID: p.ID, addresses: []string{p.Address}, recorded: p.Address, t: t, local: p.ID == t.env.Self,
		back: make(chan struct{}, 1),
	}
	made.requests = newLine(made, wire.Requests)
	made.lines = []*line{made.requests}
	if !made.local {
		made.calls = newLine(made, wire.Calls)
		made.lanes = newLanes(made)
		made.lines = append(append(made.lines, made.calls), made.lanes...)
	}
	made.allowStartup()
	return made
}

// state is the peer as the coordinator sees it.
func (p *peer) state(now int64) PeerState {
	s := PeerState{
		Connected: p.local || p.requests.connected.Load(),
		Latency:   time.Duration(p.latency.Load()),
	}
	if since := p.owesSince(); since != 0 {
		s.OwesWrites = time.Duration(max(now-since, 0))
	}
	return s
}

// status is the peer as people see it.
func (p *peer) status() PeerStatus {
	s := PeerStatus{
		Peer: Peer{p.ID, p.address()}, Connected: p.requests.connected.Load(), Dialled: p.requests.connected.Load() || p.requests.attempts.Load() > 0,
		Skewed: p.clockIsSkewed.Load(), Ahead: time.Duration(p.clockAhead.Load()),
	}
	s.Offset, s.Timed = p.offset()
	if err := p.requests.problem.Load(); err != nil {
		s.Err = *err
	}
	if h := p.hello.Load(); h != nil {
		s.Hello = *h
	}
	return s
}

// offset is how far the peer's physical clock is ahead of ours, which may have been set
// since we heard of it.
func (p *peer) offset() (ahead time.Duration, known bool) {
	shown := p.clock.Load()
	if shown == 0 {
		return 0, false
	}
	own := time.Duration(p.t.env.Wall().UnixNano() - p.t.now())
	return (time.Duration(shown) - own).Round(time.Microsecond), true
}
