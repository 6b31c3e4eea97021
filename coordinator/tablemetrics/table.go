package tablemetrics

import (
	"sync/atomic"
	"time"
)

// Op is a kind of coordinated request.
type Op uint8

// The operations, and their number.
const (
	Write Op = iota
	Read
	List
	Changes
	Scan
	Ops
)

// OpNames are the values of the label op.
var OpNames = [Ops]string{"write", "read", "list", "changes", "scan"}

// Table counts the requests to one table, or to all tables over the limit.
type Table struct {
	rowsWritten atomic.Uint64
	rowsRead    atomic.Uint64
	failures    atomic.Uint64
	discarded   atomic.Uint64
	lastDiscard atomic.Pointer[time.Time] // set before discarded rises
	latency     [Ops]histogram
	// sum is set for a table over the limit. It is exported in that table's place.
	sum *Table
}

// Rows returns how many rows were written and read. Both are 0 if t is nil.
func (t *Table) Rows() (written, read uint64) {
	if t == nil {
		return 0, 0
	}
	return t.rowsWritten.Load(), t.rowsRead.Load()
}

// Record counts a request, and the rows that it stored or returned. It does nothing if t is nil.
func (t *Table) Record(op Op, elapsed time.Duration, rows int, failed bool) {
	if t == nil {
		return
	}
	t.sum.Record(op, elapsed, rows, failed)
	t.latency[op].observe(elapsed)
	if op == Write {
		t.rowsWritten.Add(uint64(rows))
	} else {
		t.rowsRead.Add(uint64(rows))
	}
	if failed {
		t.failures.Add(1)
	}
}

// bucketBounds are few, because each costs a series for every table and operation in use.
var bucketBounds = [...]time.Duration{
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, time.Second, 5 * time.Second,
}

// histogram has a working zero value, so an unused operation costs no allocation and no series.
type histogram struct {
	counts [len(bucketBounds) + 1]atomic.Uint64 // not cumulative; the last is +Inf
	micros atomic.Uint64                        // the sum; in nanoseconds, a busy node could overflow it
}

func (h *histogram) observe(elapsed time.Duration) {
	i := 0
	for i < len(bucketBounds) && elapsed > bucketBounds[i] {
		i++
	}
	h.counts[i].Add(1)
	h.micros.Add(uint64(elapsed.Microseconds()))
}

// snapshot returns the histogram in Prometheus' form: cumulative counts by upper bound in seconds.
func (h *histogram) snapshot() (count uint64, sum float64, buckets map[float64]uint64) {
	buckets = make(map[float64]uint64, len(bucketBounds))
	for i, bound := range bucketBounds {
		count += h.counts[i].Load()
		buckets[bound.Seconds()] = count
	}
	count += h.counts[len(bucketBounds)].Load()
	return count, float64(h.micros.Load()) / 1e6, buckets
}
