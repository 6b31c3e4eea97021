package replica

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// This file detects hot partitions, those written most, by sampling rows in limited memory.
//
// While few rows come, each is counted. The more there are, the fewer are looked at, and each of
// these stands for more: so a row costs a subtraction, however many there are. When too many
// partitions are known the lightest are forgotten.

// hotCount is about what was written to a partition.
type hotCount struct {
	Table       uint32
	Partition   []byte
	Rows, Bytes float64 // a second
}

const (
	hotPeriod    = 2 * time.Minute // results are of this one and the last
	hotExactRows = 4096            // rows of a period that are counted before the first are skipped
)

// hotSampler samples the rows of one goroutine, which calls Rows. Top is safe for concurrent use.
type hotSampler struct {
	most   int
	exact  int // rows that are looked at before each doubling of stands
	random *rand.Rand
	left   int // rows until the next one that is looked at

	mu     panics.Mutex         // guards the rest
	stands int                  // for how many rows one does
	looked int                  // rows, since that was last doubled
	begun  time.Time            // of this period
	now    map[string]*hotCount // by table and partition
	before map[string]*hotCount // nil: there was no period before
	name   []byte               // scratch
}

// newHotSampler makes a sampler that knows the heaviest partitions, so many, of tables with windows.
// It is one of several samplers that divide the partitions among them. Together they look
// at about as many rows as a single one would, so their number does not add to the cost of a row.
func newHotSampler(samplers, most int) *hotSampler {
	const exactMin = 256
	return &hotSampler{
		most: most, exact: max(hotExactRows/samplers, exactMin), random: rand.New(rand.NewPCG(1, 2)),
		left: 1, stands: 1, begun: time.Now(), now: map[string]*hotCount{},
	}
}

// Rows counts rows of a key's partition that are written together, and have a size in all. Only single rows
// are sampled.
func (s *hotSampler) Rows(key []byte, rows, size int) {
	if space, _ := record.KeySpace(key); space != record.SpaceWindows {
		return
	}
	if rows == 1 {
		if s.left--; s.left > 0 {
			return
		}
	}
	k, err := record.ParseKey(key)
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.turn(time.Now())
	s.name = append(binary.BigEndian.AppendUint32(s.name[:0], k.Table), k.Partition...)
	c := s.now[string(s.name)]
	if c == nil {
		name := string(s.name)
		c = &hotCount{Table: k.Table, Partition: []byte(name[4:])}
		s.now[name] = c
	}
	weight := 1
	if rows == 1 {
		weight = s.stands
		s.skip()
	}
	c.Rows += float64(weight * rows)
	c.Bytes += float64(weight * size)
	if len(s.now) >= 2*s.most {
		s.forget()
	}
}

// skip chooses the next single row to look at.
func (s *hotSampler) skip() {
	s.left = 1
	if s.looked++; s.looked >= s.exact {
		s.looked, s.stands = 0, 2*s.stands
	}
	if s.stands > 1 { // at random, so that no order of writes hides any
		s.left = 1 + s.random.IntN(2*s.stands-1)
	}
}

// turn begins a new period when it is time.
func (s *hotSampler) turn(now time.Time) {
	since := now.Sub(s.begun)
	if since < hotPeriod {
		return
	}
	s.before = s.now
	if since >= 2*hotPeriod {
		s.before = map[string]*hotCount{}
	}
	s.now, s.begun, s.looked, s.stands = map[string]*hotCount{}, now, 0, 1
}

// forget leaves the heaviest half.
func (s *hotSampler) forget() {
	all := make([]*hotCount, 0, len(s.now))
	for _, c := range s.now {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *hotCount) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for _, c := range all[s.most:] {
		delete(s.now, string(binary.BigEndian.AppendUint32(nil, c.Table))+string(c.Partition))
	}
}

// Top lists what is known of a table, in no order.
func (s *hotSampler) Top(table uint32) (all []hotCount) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.turn(now)
	span := now.Sub(s.begun)
	if s.before != nil {
		span += hotPeriod
	}
	seconds := max(span.Seconds(), 1)
	sum := map[string]hotCount{}
	for _, counts := range []map[string]*hotCount{s.before, s.now} {
		for name, c := range counts {
			if c.Table != table {
				continue
			}
			was := sum[name]
			sum[name] = hotCount{Table: table, Partition: c.Partition, Rows: was.Rows + c.Rows/seconds, Bytes: was.Bytes + c.Bytes/seconds}
		}
	}
	for _, c := range sum {
		all = append(all, c)
	}
	return all
}
