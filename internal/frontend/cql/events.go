package cql

import (
	"net/netip"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/frontend/cql/define"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Node is a member as drivers know it.
type Node struct {
	ID      ring.NodeID
	Address netip.AddrPort // of its CQL port
	Tokens  []token.Token
	// Up tells the starts of a node apart while its CQL port accepts; zero: it does not.
	Up uuid.UUID
}

// CatalogChanged tells clients of the schema that the node serves by now, and
// ends the connections whose logins hold no more. It waits for none of them.
func (s *Server) CatalogChanged(before, after *schema.View) {
	conns := s.all()
	if len(conns) == 0 {
		return
	}
	var events []wire.Event
	for _, change := range define.Changes(before, after) {
		events = append(events, &change)
	}
	for _, c := range conns {
		c.tell(events)
	}
}

// NodesChanged tells clients how two lists of nodes differ. It waits for none of them.
func (s *Server) NodesChanged(before, after []Node) {
	if events := nodeEvents(before, after); len(events) > 0 {
		for _, c := range s.all() {
			c.tell(events)
		}
	}
}

// nodeEvents says what has changed. Drivers know a node by its address: one that has another is
// removed and new. Removals come first, since another node may have that address now.
func nodeEvents(before, after []Node) []wire.Event {
	var topology, moved, status []wire.Event
	for _, n := range before {
		if _, stays := n.in(after); !stays {
			topology = append(topology, n.event(wire.RemovedNode))
		}
	}
	for _, n := range after {
		was, known := n.in(before)
		if !known {
			topology = append(topology, n.event(wire.NewNode))
		} else if !slices.Equal(was.Tokens, n.Tokens) {
			moved = append(moved, n.event(wire.MovedNode))
		}
		switch {
		case n.Up == was.Up:
		case n.Up == uuid.Nil:
			status = append(status, n.event(wire.Down))
		default:
			status = append(status, n.event(wire.Up))
		}
	}
	if len(topology) == 0 { // else drivers read all tokens anyway
		topology = moved
	}
	return append(topology, status...)
}

func (n Node) event(change string) wire.Event {
	return wire.NodeChange{Change: change, Address: n.Address}
}

// in finds the node in a list, at the same address.
func (n Node) in(list []Node) (Node, bool) {
	for _, o := range list {
		if o.ID == n.ID && o.Address == n.Address {
			return o, true
		}
	}
	return Node{}, false
}

func (c *conn) register(h wire.Header, body []byte) error {
	topics, err := wire.DecodeRegister(h, body)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics |= topics
	return nil
}

// tell sends the events that the client has registered for. None is left out: who does not read
// them loses its connection, and drivers read everything anew on the next.
func (c *conn) tell(events []wire.Event) {
	c.mu.Lock()
	topics := c.topics
	c.mu.Unlock()
	if !c.checkLogin() {
		return
	}
	var frames []byte
	for _, e := range events {
		if e.Topic()&topics != 0 {
			frames = wire.AppendEvent(frames, c.version, e)
			c.server.metrics.events.Inc()
		}
	}
	if frames != nil && c.out.put(&buffer{bytes: frames}) {
		c.abort()
	}
}
