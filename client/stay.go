package client

import (
	"sync"
	"time"
)

// In a large cluster a batch over many streams costs a request and a sync on nearly every node. A
// coordinator shares those among the batches that it has at one time. So batches stay with one node
// for a while, where single requests go round all nodes (ADR 63).
const (
	stayNodes = 8       // a client with more nodes lets its batches stay
	stayBytes = 4 << 20 // a client with more in flight uses several coordinators
	stayFor   = time.Second
)

// stay is the node that takes the next batches.
type stay struct {
	mu    sync.Mutex // guards the fields below
	node  *node
	bytes int // that it has been given
	until time.Time
}

// pickForBatch returns the node for the first attempt of a batch of so many bytes; nil is the node
// whose turn it is.
func (c *Client) pickForBatch(bytes int) *node {
	if len(c.nodes) <= stayNodes {
		return nil
	}
	s, now := &c.stay, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.node == nil || s.bytes >= stayBytes || now.After(s.until) || s.node.avoid.Load() > now.UnixNano() {
		s.node, s.bytes, s.until = c.pick(), 0, now.Add(stayFor)
	}
	s.bytes += bytes
	return s.node
}
