// Package workers runs functions on goroutines that are kept between them.
//
// A new goroutine starts with a small stack, which a request outgrows several times, and each time
// the stack is copied. A kept goroutine has its stack already.
//
// A Pool is not a limiter and has no queue: a function starts at once, on a new goroutine if no
// kept one is idle. Whoever calls Go limits the functions, and waits for them.
package workers

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// idlePerShard limits the goroutines that wait for work, and so the memory of their stacks.
const idlePerShard = 64

// Pool keeps goroutines between Open and Close. At other times, Go is a go statement: so a Pool
// that nobody runs leaves nothing behind. The zero value is ready for use.
type Pool struct {
	shards atomic.Pointer[[]shard] // one for each processor, so that no lock is shared by all; nil: closed
	turn   atomic.Uint32           // shards are used in turns
}

type shard struct {
	mu     sync.Mutex    // guards idle and closed
	idle   []chan func() // a stack: the goroutine that ran last is the most likely to be in a CPU cache
	closed bool
	_      [64]byte // keeps neighbors off each other's cache line
}

// Open starts keeping goroutines. Close must follow.
func (p *Pool) Open() {
	shards := make([]shard, runtime.GOMAXPROCS(0))
	p.shards.CompareAndSwap(nil, &shards)
}

// Close ends the idle goroutines. The others end when their functions return.
func (p *Pool) Close() {
	shards := p.shards.Swap(nil)
	if shards == nil {
		return
	}
	for i := range *shards {
		(*shards)[i].close()
	}
}

// Go calls f on another goroutine.
func (p *Pool) Go(f func()) {
	shards := p.shards.Load()
	if shards == nil {
		go f()
		return
	}
	s := &(*shards)[p.turn.Add(1)%uint32(len(*shards))]
	if inbox := s.takeIdle(); inbox != nil {
		inbox <- f
		return
	}
	go s.work(f)
}

// work calls f, and then the functions that it is given.
func (s *shard) work(f func()) {
	inbox := make(chan func(), 1)
	for ; f != nil; f = <-inbox {
		f()
		if !s.addIdle(inbox) {
			return
		}
	}
}

// takeIdle returns the inbox of an idle goroutine, or nil.
func (s *shard) takeIdle() chan func() {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.idle) - 1
	if last < 0 {
		return nil
	}
	inbox := s.idle[last]
	s.idle = s.idle[:last]
	return inbox
}

// addIdle reports whether a goroutine is kept.
func (s *shard) addIdle(inbox chan func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.idle) == idlePerShard {
		return false
	}
	s.idle = append(s.idle, inbox)
	return true
}

func (s *shard) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, inbox := range s.idle {
		close(inbox)
	}
	s.idle, s.closed = nil, true
}
