package membership

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// session is what one memberlist sees of the transport and the table. A memberlist cannot change
// its address, so each address of this node gets a new one, on the same sockets.
type session struct {
	*transport
	table   *table
	address netip.AddrPort
	// dialing ends with the session, so that no join of an ended memberlist gets through.
	dialing    context.Context
	endDialing context.CancelFunc

	mu    sync.Mutex // guards muted, and orders it with the notes in the table
	muted bool
}

func newSession(t *transport, table *table, address netip.AddrPort) *session {
	s := &session{transport: t, table: table, address: address}
	s.dialing, s.endDialing = context.WithCancel(t.ctx)
	return s
}

// FinalAdvertiseAddr returns the address that others are told.
func (s *session) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return s.address.Addr().AsSlice(), int(s.address.Port()), nil
}

// DialTimeout opens a stream.
func (s *session) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	return s.dial(s.dialing, address, timeout)
}

// Shutdown ends the memberlist's streams. The sockets stay open for the next one.
func (s *session) Shutdown() error {
	s.endDialing()
	s.closeStreams()
	return nil
}

// mute keeps further events from the table. A node that leaves sees itself go, and the suspicion
// timers of a memberlist still fire after its Shutdown.
func (s *session) mute() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.muted = true
}

func (s *session) pass(notify func(*memberlist.Node), n *memberlist.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.muted {
		notify(n)
	}
}

// NotifyJoin implements memberlist.EventDelegate.
func (s *session) NotifyJoin(n *memberlist.Node) { s.pass(s.table.NotifyJoin, n) }

// NotifyUpdate implements memberlist.EventDelegate.
func (s *session) NotifyUpdate(n *memberlist.Node) { s.pass(s.table.NotifyUpdate, n) }

// NotifyLeave implements memberlist.EventDelegate.
func (s *session) NotifyLeave(n *memberlist.Node) { s.pass(s.table.NotifyLeave, n) }
