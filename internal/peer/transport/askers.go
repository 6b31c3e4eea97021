package transport

import (
	"errors"
	"sync"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// Why an asker is cut off although its connection could go on.
var (
	errTakenOver = errors.New("a newer connection from the same node replaced this one")
	errNoPeer    = errors.New("this node is no longer a peer")
)

// askers has the connections on which each node asks this one: one for each purpose, where a
// newer one takes over. Those of a node which is no peer any more end. The zero value takes
// everybody.
type askers struct {
	mu     sync.Mutex // guards the rest
	of     map[askerKey]*conn
	wanted func(ring.NodeID) bool
	rounds int // of keep
}

type askerKey struct {
	node    ring.NodeID
	purpose wire.Purpose
}

// round numbers the calls of keep. Who asks for it before a node is admitted can tell
// enter whether that may have changed since.
func (a *askers) round() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.rounds
}

// enter makes c the connection of a node that was admitted as of a round, and ends the one
// before; or ends c if the node is no peer any more.
func (a *askers) enter(from wire.Hello, c *conn, round int) {
	key := askerKey{from.Node, from.Purpose}
	a.mu.Lock()
	defer a.mu.Unlock()
	if round != a.rounds && !a.wanted(from.Node) {
		c.cancel(errNoPeer)
		return
	}
	if old := a.of[key]; old != nil {
		old.cancel(errTakenOver)
	}
	if a.of == nil {
		a.of = map[askerKey]*conn{}
	}
	a.of[key] = c
}

// leave removes a connection that has ended.
func (a *askers) leave(from wire.Hello, c *conn) {
	key := askerKey{from.Node, from.Purpose}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.of[key] == c {
		delete(a.of, key)
	}
}

// keep ends the connections of all nodes that are not wanted.
func (a *askers) keep(wanted func(ring.NodeID) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wanted = wanted
	a.rounds++
	for key, c := range a.of {
		if !wanted(key.node) {
			delete(a.of, key)
			c.cancel(errNoPeer)
		}
	}
}
