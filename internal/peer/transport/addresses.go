package transport

import (
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// The catalog records the address of each peer. A peer that was restarted with another one
// says so in its hellos and by gossip, long before a majority has agreed on the new record.
// So a peer has up to two addresses: the one that was told is dialled first, the recorded
// one next, in turns. A wrong one costs a dial and nothing else, because a peer is who has
// its key, whatever the address.

// addresses lists where a peer may be, the likeliest first.
func addresses(told, recorded string) []string {
	if told == "" || told == recorded {
		return []string{recorded}
	}
	return []string{told, recorded}
}

// address is where the peer is dialled.
func (p *peer) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.addresses[0]
}

// tryNext makes the next address the one that is dialled.
func (p *peer) tryNext() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addresses = append(slices.Clone(p.addresses[1:]), p.addresses[0])
}

// aim changes the addresses. The one that is dialled at present stays so; if it is none of
// the new ones, aim reports false and changes nothing.
func (p *peer) aim(told, recorded string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := addresses(told, recorded)
	if !slices.Contains(list, p.addresses[0]) {
		return false
	}
	if list[0] != p.addresses[0] {
		slices.Reverse(list)
	}
	p.addresses, p.recorded = list, recorded
	return true
}

// Where is the address at which a node is dialled: of a peer, where it was last found
// or has told to be; else the given one.
func (t *Transport) Where(node Peer) string {
	if p := t.peer(node.ID); p != nil && !p.local {
		return p.address()
	}
	return node.Address
}

// StartOf is the id of the start that a peer has named in its last hello; zero: none is known.
func (t *Transport) StartOf(id ring.NodeID) uuid.UUID {
	if p := t.peer(id); p != nil {
		if h := p.hello.Load(); h != nil {
			return h.Start
		}
	}
	return uuid.Nil
}

// Heard takes note of where a peer is, as others tell. Its own hello counts for more.
func (t *Transport) Heard(id ring.NodeID, address string) { t.heard(id, address, 0) }

// heard takes note of where a peer says that it is, in its start of some number. If it is
// not connected, or was so only in an earlier start, it is dialled there at once.
func (t *Transport) heard(id ring.NodeID, address string, boot uint64) {
	if address == "" || id == t.env.Self {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	byID := t.peers.Load().byID
	p := byID[id]
	if p == nil {
		return
	}
	t.told[id] = address
	connected := p.requests.connected.Load()
	// A machine that loses power closes no connection, so the next request would be the one to find it dead.
	// The peer's last hello does not tell: another line may have reached the new start already.
	connectedToEarlierStart := connected && boot > p.requests.boot.Load()
	moved := p.address() != address
	if connectedToEarlierStart || (moved && !connected) {
		set := maps.Clone(byID)
		set[id] = t.newPeer(Peer{ID: id, Address: p.recorded})
		t.replace(set)
		return
	}
	p.aim(address, p.recorded)
}

// meet takes note of where a node is that was met without looking for it, if it is a
// peer and was not known to be there.
func (t *Transport) meet(theirs wire.Hello) {
	address := theirs.Addresses.Internode
	if p := t.peer(theirs.Node); p == nil || p.local || address == "" || p.address() == address {
		return
	}
	if t.isMember(theirs) && t.admit(theirs) == nil {
		t.heard(theirs.Node, address, theirs.Boot)
	}
}
