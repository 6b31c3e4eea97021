package hotspot

import (
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/process/panics"
)

const (
	// slots is how many tables have a sampling rate of their own. Further ones share them.
	slots = 256
	// weightMax is the most uses that a sample stands for. Only a sample or a report notices the end of a
	// period, so without a limit a table that has calmed down would stay unsampled for long.
	weightMax = 1024
)

// Shard counts the uses of some partitions.
type Shard struct {
	perStep int                  // samples, after which a table's sampling rate is halved
	masks   [slots]atomic.Uint32 // the weight of a sample, less one; written under mu

	mu       panics.Mutex // guards the rest
	samples  [slots]int   // since the slot's last step
	begun    time.Time    // the current period
	current  counts
	previous *counts // nil in the first period
}

// Wants reports whether a use of a table belongs to the sample, and so must be passed to AddSample.
// The bits of random must not depend on the partition alone.
func (s *Shard) Wants(table, random uint32) bool { return random&s.masks[table%slots].Load() == 0 }

// AddSample counts one use that Wants has chosen.
func (s *Shard) AddSample(table uint32, partition []byte, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance(time.Now())
	slot := table % slots
	weight := int(s.masks[slot].Load()) + 1
	s.current.add(table, partition, weight, weight*bytes)
	s.samples[slot]++
	if s.samples[slot] >= s.perStep && weight < weightMax {
		s.samples[slot] = 0
		s.masks[slot].Store(uint32(2*weight - 1))
	}
}

// Add counts many uses of a partition, without sampling.
func (s *Shard) Add(table uint32, partition []byte, count, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance(time.Now())
	s.current.add(table, partition, count, bytes)
}

// advance begins a new period when it is time.
func (s *Shard) advance(now time.Time) {
	passed := now.Sub(s.begun).Truncate(period)
	if passed <= 0 {
		return
	}
	s.previous = new(s.current)
	if passed > period {
		s.previous = &counts{}
	}
	s.current = counts{}
	s.begun = s.begun.Add(passed)
	clear(s.samples[:])
	for i := range s.masks {
		s.masks[i].Store(0)
	}
}

// report passes each known partition to visit. It returns each table's uses per second, which
// include those of forgotten partitions.
func (s *Shard) report(visit func(Load)) (totals map[uint32]float64) {
	type key struct {
		table     uint32
		partition string
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.advance(now)
	periods := s.periods()
	covered := now.Sub(s.begun) + time.Duration(len(periods)-1)*period
	seconds := max(covered.Seconds(), 1)

	sums := map[key]use{}
	totals = map[uint32]float64{}
	for _, c := range periods {
		for id, t := range c.tables {
			totals[id] += float64(t.total) / seconds
			for name, u := range t.partitions {
				sum := sums[key{id, name}]
				sums[key{id, name}] = use{count: sum.count + u.count, bytes: sum.bytes + u.bytes}
			}
		}
	}
	for k, u := range sums {
		visit(Load{Table: k.table, Partition: k.partition, Count: float64(u.count) / seconds, Bytes: float64(u.bytes) / seconds})
	}
	return totals
}

func (s *Shard) periods() []*counts {
	if s.previous == nil {
		return []*counts{&s.current}
	}
	return []*counts{&s.current, s.previous}
}

func (s *Shard) forget(table uint32, matches func(partition string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.periods() {
		c.forget(table, matches)
	}
}
