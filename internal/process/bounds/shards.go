package bounds

import "sync"

// Every request takes from the same few bounds, so on many cores their mutexes would be contended.
// But fairness and eviction matter only when a bound is nearly full. While it is not, each holder
// takes from one shard, under that shard's mutex.
//
// The shards open while nobody waits and at most a quarter of the bound is used, and share
// another half. So at most three quarters are used while they are open, and no rule of the bound
// would refuse what they grant. The first request that does not fit its shard closes them all and
// moves what they hold into the bound's own maps, where every decision is exact.
//
// A shard's mutex may be taken under the bound's, and never the other way round.

// calmReleases is how many releases in a row must leave a bound nearly empty before its shards
// open again. Closing visits every shard, which a stream of large requests must not pay each time.
const calmReleases = 256

type shard struct {
	mu      sync.Mutex // guards the fields below
	quota   int64      // 0: closed, and empty
	used    int64
	holders map[*Holder]int64
	_       [64]byte // keeps neighbors off each other's cache line
}

// shardsFor is the number of shards for a number of cores. A few cores share one mutex well.
func shardsFor(cores int) int {
	if cores < 8 {
		return 0
	}
	return min(cores/2, 32)
}

// makeShards gives a new bound its shards, open.
func (b *Bound) makeShards(n int) {
	b.shards = make([]shard, min(int64(n), max(b.size/2, 0)))
	for i := range b.shards {
		b.shards[i].holders = map[*Holder]int64{}
	}
	b.openShards()
}

// shardOf is the one shard that a holder uses; nil if there are none.
func (b *Bound) shardOf(h *Holder) *shard {
	if len(b.shards) == 0 {
		return nil
	}
	if h.shard.Load() == 0 {
		h.shard.CompareAndSwap(0, max(b.turn.Add(1), 1))
	}
	return &b.shards[h.shard.Load()%uint32(len(b.shards))]
}

// takeFast takes n from the holder's shard, if that has room.
func (b *Bound) takeFast(h *Holder, n int64) bool {
	s := b.shardOf(h)
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quota == 0 || n > s.quota-s.used {
		return false
	}
	s.used += n
	s.holders[h] += n
	return true
}

// giveFast gives back up to n of what the holder has in its shard, and returns how much.
// Nobody waits for that: the shards are closed before anybody is queued.
func (b *Bound) giveFast(h *Holder, n int64) int64 {
	s := b.shardOf(h)
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.holders[h]
	n = min(n, held)
	s.used -= n
	if n == held {
		delete(s.holders, h)
	} else {
		s.holders[h] = held - n
	}
	return n
}

// The methods below are called with the bound's mutex held.

// closeShards moves all that the shards hold into the bound's own maps.
func (b *Bound) closeShards() {
	if !b.sharded {
		return
	}
	b.sharded = false
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		for h, n := range s.holders {
			b.grant(h, n) // under the shard's mutex: leave finds the holder here, or marked central
		}
		clear(s.holders)
		s.quota, s.used = 0, 0
		s.mu.Unlock()
	}
}

// reopenShards follows a release, and opens the shards once the bound has been calm for a while.
func (b *Bound) reopenShards() {
	if b.sharded || len(b.queue) > 0 || b.used > b.size/4 {
		b.calm = 0
		return
	}
	b.calm++
	if b.calm >= calmReleases {
		b.openShards()
	}
}

func (b *Bound) openShards() {
	b.sharded, b.calm = true, 0
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		s.quota = b.size / 2 / int64(len(b.shards))
		s.mu.Unlock()
	}
}

func (b *Bound) usedInShards() (used int64) {
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		used += s.used
		s.mu.Unlock()
	}
	return used
}
