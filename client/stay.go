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
	// staySilence is how long a node is given further batches while it serves none. A slow node
	// has twice the time of its first response, up to stayFor.
	staySilence = 100 * time.Millisecond
)

// stays has the node that takes the batches, and its successor. The successor gets a single batch,
// and takes over only when it has served a request. So a node that hangs or refuses never does.
type stays struct {
	mu            sync.Mutex // guards the fields below
	current, next stay
}

// stay is what one node has been given.
type stay struct {
	node  *node // nil: there is none
	bytes int
	until time.Time

	// The node owes a response since asked, as long as node.served still has this value.
	served   uint64
	asked    time.Time
	patience time.Duration // how long it may owe one
}

// pickForBatch returns the node for the first attempt of a batch of so many bytes; nil is the next
// node of the round.
func (c *Client) pickForBatch(bytes int) *node {
	if len(c.nodes) <= stayNodes {
		return nil
	}
	s := &c.stays
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.next.node != nil && s.next.responded() {
		s.current, s.next = s.next, stay{}
		s.current.patience = min(max(2*now.Sub(s.current.asked), staySilence), stayFor)
	}
	healthy := s.current.healthy(now)
	over := !healthy || s.current.bytes >= stayBytes || now.After(s.current.until)
	switch {
	case over && !s.next.healthy(now):
		s.next = stay{node: c.pick(), until: now.Add(stayFor), patience: stayFor}
		return s.next.give(bytes, now)
	case healthy && s.current.bytes < 2*stayBytes: // it goes on until its successor has responded
		return s.current.give(bytes, now)
	}
	return nil
}

// give counts a batch, and returns the node.
func (s *stay) give(bytes int, now time.Time) *node {
	if s.asked.IsZero() || s.responded() {
		s.served, s.asked = s.node.served.Load(), now
	}
	s.bytes += bytes
	return s.node
}

func (s *stay) responded() bool { return s.node.served.Load() != s.served }

// healthy reports whether the node is reachable, and has not been silent for too long.
func (s *stay) healthy(now time.Time) bool {
	if s.node == nil || s.node.avoided(now) {
		return false
	}
	return s.responded() || now.Sub(s.asked) <= s.patience
}
