package order

import (
	"cmp"
	"maps"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// futurePartitionsMax limits the partitions with a bound of their own that writes give a committer, and those
// that a survey finds. Each takes about 80 bytes. The timestamps of further ones enter the shared bounds.
const futurePartitionsMax = 1 << 14

// FutureBegins returns the timestamp after which one lies in the future. A client may stamp the maximum skew ahead
// of its coordinator, whose clock may be as far ahead of this one. Without a clock, nothing lies in the future.
func FutureBegins(clock *hlc.Clock) int64 {
	if clock == nil {
		return math.MaxInt64
	}
	return int64(clock.Last()) + (2*clock.MaxSkew() + time.Second).Microseconds()
}

// partition identifies a partition without its name, which an erasure must be able to remove from all files.
type partition struct {
	table uint32
	token token.Token
}

func partitionOf(key []byte) (p partition) {
	p.table, _ = record.KeyTable(key)
	p.token, _ = record.KeyToken(key)
	return p
}

func comparePartitions(a, b partition) int {
	return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.token.Ordinal(), b.token.Ordinal()))
}

// future has the bounds of the partitions with a timestamp in the future. It is nearly always empty.
type future struct {
	clock *hlc.Clock
	// begins is an earlier result of FutureBegins. So the clock is read only once in some seconds.
	begins     int64
	partitions map[partition]futureBound
	unstored   map[partition]bool // those whose bounds have changed or gone since the last Store
}

// futureBound bounds those timestamps of a partition's rows and tombstones that the shared bounds do not.
type futureBound struct {
	newest      int64
	sinceSurvey int64 // as in Bounds
}

// bound returns the bound of a key's partition, or 0.
func (f *future) bound(key []byte) int64 {
	if len(f.partitions) == 0 {
		return 0
	}
	return f.partitions[partitionOf(key)].newest
}

// take raises the bound of a key's partition, if a timestamp lies in the future and there is room.
func (f *future) take(key []byte, timestamp int64) (taken bool) {
	f.begins = FutureBegins(f.clock)
	p := partitionOf(key)
	bound, known := f.partitions[p]
	isFull := !known && len(f.partitions) >= futurePartitionsMax
	if timestamp <= f.begins || isFull {
		return false
	}
	f.set(p, futureBound{newest: max(bound.newest, timestamp), sinceSurvey: max(bound.sinceSurvey, timestamp)})
	return true
}

func (f *future) set(p partition, bound futureBound) {
	if f.partitions[p].newest != bound.newest {
		f.unstored[p] = true
	}
	f.partitions[p] = bound
}

func (f *future) remove(p partition) {
	delete(f.partitions, p)
	f.unstored[p] = true
}

// newest bounds all partitions, or only those whose bounds are not stored yet.
func (f *future) newest(all bool) (newest int64) {
	partitions := maps.Keys(f.unstored)
	if all {
		partitions = maps.Keys(f.partitions)
	}
	for p := range partitions {
		newest = max(newest, f.partitions[p].newest)
	}
	return newest
}
