// Package hotspot estimates which partitions are used most, from a sample and in limited memory.
//
// While a table is used little, each use is counted. The more it is used, the fewer uses are sampled, and
// each of those stands for more. A use that is not sampled costs one atomic load. When a shard is full,
// the tables with the most partitions forget their lightest.
//
// Figures cover the current period and the previous one. So a name is gone two periods after its last use.
//
// All methods are safe for concurrent use. There are no goroutines.
package hotspot

import "time"

// period is half of the longest time that figures cover.
const period = 2 * time.Minute

// Load is the estimated use of a partition, per second.
type Load struct {
	Table        uint32
	Partition    string
	Count, Bytes float64
}

// Peak describes the partition of a table that has the highest Count.
type Peak struct {
	Rate  float64 // its Count
	Share float64 // of the Count of the whole table
}

// Sampler samples one kind of use, such as reads.
type Sampler struct{ shards []Shard }

// New makes a Sampler. All its shards together sample about as often as a single one would.
func New(shards int) *Sampler {
	const perStep, perStepMin = 4096, 256
	s := &Sampler{shards: make([]Shard, shards)}
	now := time.Now()
	for i := range s.shards {
		s.shards[i].perStep = max(perStep/shards, perStepMin)
		s.shards[i].begun = now
	}
	return s
}

// Shard returns the shard for a number. All uses of one partition must have the same number.
func (s *Sampler) Shard(number int) *Shard { return &s.shards[number%len(s.shards)] }

// Loads lists the known partitions of a table, in no order. Table 0 stands for all tables.
func (s *Sampler) Loads(table uint32) (all []Load) {
	for i := range s.shards {
		s.shards[i].report(func(l Load) {
			if table == 0 || l.Table == table {
				all = append(all, l)
			}
		})
	}
	return all
}

// Peaks describes each table that is in use.
func (s *Sampler) Peaks() map[uint32]Peak {
	highest, totals := map[uint32]float64{}, map[uint32]float64{}
	for i := range s.shards {
		ofShard := s.shards[i].report(func(l Load) { highest[l.Table] = max(highest[l.Table], l.Count) })
		for table, count := range ofShard {
			totals[table] += count
		}
	}
	peaks := make(map[uint32]Peak, len(highest))
	for table, rate := range highest {
		peaks[table] = Peak{Rate: rate, Share: min(rate/totals[table], 1)}
	}
	return peaks
}

// Forget drops the partitions of a table whose names match.
func (s *Sampler) Forget(table uint32, matches func(partition string) bool) {
	for i := range s.shards {
		s.shards[i].forget(table, matches)
	}
}
