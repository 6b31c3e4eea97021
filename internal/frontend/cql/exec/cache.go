package exec

import (
	"container/list"
	"sync"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// cacheBytes bounds the prepared statements. A client whose statement has gone prepares it again.
const cacheBytes = 32 << 20

// cache keeps prepared statements. When it is full the oldest goes that was not used since it was
// last looked at. The zero value is empty.
type cache struct {
	mu      sync.RWMutex // guards the fields below
	byID    map[id]*list.Element
	queue   list.List // of *statement
	bytes   int
	evicted int
}

func (c *cache) get(key []byte) *statement {
	if len(key) != len(id{}) {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	e := c.byID[id(key)]
	if e == nil {
		return nil
	}
	s := e.Value.(*statement)
	if !s.used.Load() {
		s.used.Store(true)
	}
	return s
}

// textCopies is how often a plan has the bytes of its text: as text, in the tree, and as values.
const textCopies = 3

// weigh is about what a statement takes in memory.
func weigh(s *statement) int {
	const fixed, term = 1024, 256
	p := s.last.Load()
	if p.Select == nil && p.Writes == nil {
		return fixed + len(s.keyspace) + 32*s.textSize // its tree
	}
	return fixed + textCopies*s.textSize + term*(p.Terms+len(p.columns)+2*len(p.Writes))
}

func (c *cache) put(s *statement) error {
	if s.weight = weigh(s); s.weight > cacheBytes/2 {
		return wire.Invalidf("Prepared statement of size %d bytes is larger than allowed maximum of %d MB: bind its values", s.weight, cacheBytes/2>>20)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil {
		c.byID = map[id]*list.Element{}
	}
	for c.remove(s.id); c.bytes+s.weight > cacheBytes; {
		if oldest := c.queue.Front().Value.(*statement); oldest.used.Swap(false) {
			c.queue.MoveToBack(c.queue.Front())
		} else {
			c.remove(oldest.id)
			c.evicted++
		}
	}
	c.byID[s.id], c.bytes = c.queue.PushBack(s), c.bytes+s.weight
	return nil
}

func (c *cache) forget(s *statement) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.byID[s.id]; e != nil && e.Value == s { // else it was prepared again meanwhile
		c.remove(s.id)
	}
}

func (c *cache) remove(key id) {
	if e := c.byID[key]; e != nil {
		c.bytes -= c.queue.Remove(e).(*statement).weight
		delete(c.byID, key)
	}
}

// gauge shows one of the cache's numbers.
func (c *cache) gauge(n *int) func() float64 {
	return func() float64 {
		c.mu.RLock()
		defer c.mu.RUnlock()
		return float64(*n)
	}
}
