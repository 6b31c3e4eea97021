// Package sampling picks the requests whose timing a coordinator reports, and defines those reports.
//
// Requests are picked at random, with a probability that follows the load. Picking by time would
// underrepresent bursts, and picking every k-th would fall in step with a client that writes to
// the same k replica sets in turn.
//
// The package starts no goroutines.
package sampling

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Missed is the time of a replica that did not confirm a write.
const Missed = time.Duration(math.MaxInt64)

// Write is one mutation batch, after the last of its replicas has responded or timed out.
type Write struct {
	Ring      *ring.Ring
	Placement int
	Range     token.RangeID
	// Rows and Requests are how many of each the sample stands for.
	Rows, Requests float64
	// Stored is the time from sending to each replica's confirmation, or Missed, in the order of
	// Ring.Writers.
	Stored []time.Duration
}

// Read is one successful read of a partition.
type Read struct {
	Ring      *ring.Ring
	Placement int
	Level     uint8 // a quorum.Level
	Requests  float64
	Latency   time.Duration
}

// Recorder receives samples. Its methods must not block, nor keep their arguments.
type Recorder interface {
	RecordWrite(*Write)
	RecordRead(Read)
}

// Rate is about how many samples a Sampler picks in a second. Below that load it picks all.
const Rate = 250

// Sampler picks requests. It is safe for concurrent use. A request that is not picked takes no
// lock, and writes no shared memory.
type Sampler struct {
	epoch time.Time
	oneIn atomic.Uint32 // the inverse of the probability
	began atomic.Int64  // the current period, since epoch

	mu       sync.Mutex // guards the fields below, and changes of those above
	picked   int        // in this period
	requests float64    // that those stand for
}

// NewSampler returns a Sampler that starts by picking every request.
func NewSampler() *Sampler {
	s := &Sampler{epoch: time.Now()}
	s.oneIn.Store(1)
	return s
}

// Pick returns how many requests this one stands for, or 0 if it is not picked. now may be a
// little old, so that the caller need not read the clock for it. salt tells apart the requests of
// one moment.
func (s *Sampler) Pick(now time.Time, salt uint64) (weight float64) {
	at := now.Sub(s.epoch)
	if at-time.Duration(s.began.Load()) >= time.Second {
		s.nextPeriod(at)
	}
	oneIn := s.oneIn.Load()
	if scramble(uint64(at), salt)%oneIn != 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.picked++
	s.requests += float64(oneIn)
	// A burst must not be sampled in full until the period ends.
	if s.picked > Rate && s.picked%(Rate/4) == 0 {
		s.oneIn.Store(2 * min(oneIn, math.MaxUint32/2))
	}
	return float64(oneIn)
}

// scramble stands in for a random generator, whose state all cores would have to share.
func scramble(a, b uint64) uint32 {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	x := (a + b*odd) * odd
	x = (x ^ x>>32) * odd
	return uint32(x >> 32)
}

// nextPeriod sets the probability by the load of the period that has ended.
func (s *Sampler) nextPeriod(at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	length := at - time.Duration(s.began.Load())
	if length < time.Second {
		return // another request was first
	}
	s.oneIn.Store(uint32(max(1, math.Ceil(s.requests/length.Seconds()/Rate))))
	s.began.Store(int64(at))
	s.picked = 0
	s.requests = 0
}
