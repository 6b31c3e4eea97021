package coordinator

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// latencies remembers how fast replicas have responded. It is safe for concurrent use, and takes no lock:
// of two observations at the same moment it may lose one, which changes no estimate much.
type latencies struct {
	initial, least time.Duration
	epoch          time.Time // so long ago that a time of 0 counts as never

	replicas sync.Map // of *average, by ring.NodeID
	kinds    sync.Map // of *histogram, by operation.key
}

// operation is what has a percentile of its own: an operation on a table.
type operation struct {
	Table uint32
	Op    op
	Many  bool // it is a request of ReadMany, which takes longer than one of Read
}

// key is much cheaper to hash than the struct, which has padding.
func (o operation) key() uint64 {
	key := uint64(o.Table)<<9 | uint64(o.Op)<<1
	if o.Many {
		key++
	}
	return key
}

// newLatencies remembers nothing yet. Hedge returns initial until enough was observed, and
// never less than least afterwards.
func newLatencies(initial, least time.Duration) *latencies {
	return &latencies{initial: initial, least: least, epoch: time.Now().Add(-2 * averageStale)}
}

// entry returns the value of a key, which it adds if it is missing.
func entry[V any, K comparable](m *sync.Map, key K) *V {
	value, ok := m.Load(key)
	if !ok {
		value, _ = m.LoadOrStore(key, new(V))
	}
	return value.(*V)
}

// average is an exponentially weighted moving average. Its times count from latencies.epoch.
type average struct {
	value   atomic.Int64 // a time.Duration
	at      atomic.Int64
	avoided atomic.Int64 // until when other replicas are preferred
}

// avoidAfterRefusal is how long other replicas are preferred to one that has refused.
const avoidAfterRefusal = time.Second

// avoidFullDisk is the same for a full disk, which rarely has room again within seconds.
const avoidFullDisk = 10 * time.Second

// averageWeight is the weight of one observation: the last eight or so count.
const averageWeight = 8

// averageStale is the age from which an average says nothing any more, so that
// a replica that was slow once is tried again.
const averageStale = 10 * time.Second

// Observe records that a replica has responded after d.
func (m *latencies) Observe(id ring.NodeID, of operation, d time.Duration, now time.Time) {
	m.average(id, d, now)
	entry[histogram](&m.kinds, of.key()).add(d)
}

// Lost records that a request was abandoned after d, because one that was hedged after delay won.
// The replica's average takes d, so that a slow replica does not look fast. The histogram takes just
// under delay. Without the sample each hedge would shrink the delay, and with d one hanging replica
// would raise it without end.
func (m *latencies) Lost(id ring.NodeID, of operation, d, delay time.Duration, now time.Time) {
	m.average(id, d, now)
	entry[histogram](&m.kinds, of.key()).add(min(d, delay-time.Microsecond))
}

// Refused records that a replica did not do what it was asked. How fast it said so
// is no latency: it would look near because it does nothing.
func (m *latencies) Refused(id ring.NodeID, now time.Time) {
	m.Avoid(id, now, avoidAfterRefusal)
}

// Avoid lets other replicas be preferred for at least d from now.
func (m *latencies) Avoid(id ring.NodeID, now time.Time, d time.Duration) {
	a := entry[average](&m.replicas, id)
	a.avoided.Store(max(a.avoided.Load(), int64(now.Sub(m.epoch)+d)))
}

func (m *latencies) age(at *atomic.Int64, now time.Time) time.Duration {
	return now.Sub(m.epoch) - time.Duration(at.Load())
}

// average updates a replica's average.
func (m *latencies) average(id ring.NodeID, d time.Duration, now time.Time) {
	a := entry[average](&m.replicas, id)
	if m.age(&a.at, now) <= averageStale {
		before := time.Duration(a.value.Load())
		d = before + (d-before)/averageWeight
	}
	a.value.Store(int64(d))
	a.at.Store(int64(now.Sub(m.epoch)))
}

// Replica returns a replica's moving average, or 0 if there is no recent one, and whether it has
// refused lately.
func (m *latencies) Replica(id ring.NodeID, now time.Time) (latency time.Duration, refuses bool) {
	a := entry[average](&m.replicas, id)
	if m.age(&a.at, now) <= averageStale {
		latency = time.Duration(a.value.Load())
	}
	return latency, m.age(&a.avoided, now) < 0
}

// Hedge returns how long to wait before a spare replica is asked: about the 99th
// percentile of what was observed.
func (m *latencies) Hedge(of operation) time.Duration {
	p99 := time.Duration(entry[histogram](&m.kinds, of.key()).recentP99.Load())
	if p99 == 0 {
		return m.initial
	}
	return max(p99, m.least)
}

// histogram counts durations in buckets of a quarter of a power of two
// microseconds. Counts are halved now and then, so that it follows the load.
type histogram struct {
	counts [histogramBuckets]atomic.Uint32
	added  atomic.Uint64
	// recentP99 spares each read a pass over counts, which all cores write; 0: too few were added.
	recentP99 atomic.Int64
}

const (
	histogramBuckets = 4 * 28 // up to 2^28 µs, four minutes
	histogramEnough  = 128
	histogramFull    = 8192
	histogramRefresh = 16 // durations after which recentP99 is computed again
)

// bucketOf returns the bucket of a duration, bucketEnd its upper bound.
func bucketOf(d time.Duration) int {
	us := uint64(max(d.Microseconds(), 1))
	exponent := bits.Len64(us) - 1
	quarter := 0
	if exponent >= 2 {
		quarter = int(us>>(exponent-2)) & 3
	}
	return min(4*exponent+quarter, histogramBuckets-1)
}

func bucketEnd(i int) time.Duration {
	return time.Duration(math.Ldexp(1+float64(i%4+1)/4, i/4)) * time.Microsecond
}

func (h *histogram) add(d time.Duration) {
	h.counts[bucketOf(d)].Add(1)
	added := h.added.Add(1)
	if added >= histogramFull && added%(histogramFull/2) == 0 {
		for i := range h.counts {
			h.counts[i].Store(h.counts[i].Load() / 2)
		}
	}
	if added >= histogramEnough && added%histogramRefresh == 0 {
		h.recentP99.Store(int64(h.p99()))
	}
}

// p99 returns the upper bound of the bucket that holds the 99th percentile.
func (h *histogram) p99() time.Duration {
	var counts [histogramBuckets]uint32
	var total uint32
	for i := range counts {
		counts[i] = h.counts[i].Load()
		total += counts[i]
	}
	over := total / 100
	for i := histogramBuckets - 1; i >= 0; i-- {
		if counts[i] > over {
			return bucketEnd(i)
		}
		over -= counts[i]
	}
	return 0
}
