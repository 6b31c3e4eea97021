package transport

import (
	"context"
	"sync/atomic"
)

// permits limits the reads that this node executes for itself. A reader needs some times the size
// of a row, and nobody knows that size before. The permits are split into independent semaphores,
// so that no lock is shared by all cores.
type permits struct {
	shards []semaphoreShard
	turn   atomic.Uint32
}

// semaphoreShard holds a token for each permit in use.
type semaphoreShard chan struct{}

// permitsPerShard is enough that a shard is rarely full while others have room.
const permitsPerShard = 32

func newPermits(n int) *permits {
	shards := make([]semaphoreShard, max(1, n/permitsPerShard))
	for i := range shards {
		shards[i] = make(semaphoreShard, (n+i)/len(shards)) // which adds up to n
	}
	return &permits{shards: shards}
}

// acquire waits for a permit until ctx ends.
func (p *permits) acquire(ctx context.Context) (_ semaphoreShard, ok bool) {
	s := p.shards[p.turn.Add(1)%uint32(len(p.shards))]
	select {
	case s <- struct{}{}: // without ctx.Done, which allocates
		return s, true
	default:
	}
	select {
	case s <- struct{}{}:
		return s, true
	case <-ctx.Done():
		return nil, false
	}
}

func (s semaphoreShard) release() { <-s }
