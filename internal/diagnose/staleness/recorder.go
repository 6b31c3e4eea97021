package staleness

import (
	"maps"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// The windows that can be asked for. One is rounded up to whole periods of MinWindow.
const (
	MinWindow = 10 * time.Second
	MaxWindow = 5 * time.Minute
)

// periods cover MaxWindow, and the one that has just begun.
const periods = int(MaxWindow/MinWindow) + 1

// Recorder sums up one coordinator's samples as they come, and keeps none. It is a
// sampling.Recorder and a prometheus.Collector, and is safe for concurrent use.
type Recorder struct {
	self  ring.NodeID
	epoch time.Time

	mu         sync.Mutex          // guards the fields below
	placements map[string]*history // by name, which outlasts a ring
	// shortest has each replica's shortest time to a confirmation, in the current and the previous
	// period.
	shortest       [2]map[ring.NodeID]time.Duration
	shortestPeriod int
	scratch        scratch
}

// history is what is known of one placement.
type history struct {
	topology *topology
	recent   [periods]period // a circular buffer
	last     int             // the number of the last period with a sample
	missedAt map[ring.NodeID]time.Time
	totals   map[levelPair]*totals
}

type period struct {
	number int
	Measurements
}

type levelPair struct{ write, read quorum.Level }

// scratch is memory that is reused for each sample.
type scratch struct {
	bound, likely timeline
	stored        []time.Duration
	write, read   quorum.Sets
}

// NewRecorder returns the recorder of a node.
func NewRecorder(self ring.NodeID) *Recorder {
	return &Recorder{
		self: self, epoch: time.Now(), placements: map[string]*history{},
		shortest: [2]map[ring.NodeID]time.Duration{{}, {}},
	}
}

func (r *Recorder) periodAt(t time.Time) int { return int(t.Sub(r.epoch) / MinWindow) }

// current returns a placement's history, and the measurements of the current period. r.mu is held.
func (r *Recorder) current(in *ring.Ring, placement int, now time.Time) (*history, *Measurements) {
	number := r.periodAt(now)
	h := entry(&r.placements, in.PlacementName(placement))
	h.last = number
	if h.topology == nil || h.topology.ring != in {
		h.topology = newTopology(in, placement)
		r.prune(in, number)
	}
	p := &h.recent[number%periods]
	if p.number != number {
		p.number = number
		p.reset()
	}
	return h, &p.Measurements
}

// prune forgets the placements that are gone. A sample may be of an old ring, so a placement must
// also be idle. r.mu is held.
func (r *Recorder) prune(in *ring.Ring, now int) {
	maps.DeleteFunc(r.placements, func(name string, h *history) bool {
		_, exists := in.PlacementNamed(name)
		return !exists && now-h.last > periods
	})
}

// RecordRead adds a read's latency.
func (r *Recorder) RecordRead(s sampling.Read) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, m := r.current(s.Ring, s.Placement, time.Now())
	m.Reads += s.Requests
	m.level(quorum.Level(s.Level)).Read.observe(s.Latency, s.Requests)
}

// RecordWrite adds a write's latency at each level, and its lag at each pair of levels.
func (r *Recorder) RecordWrite(s *sampling.Write) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	h, m := r.current(s.Ring, s.Placement, now)
	m.Samples++
	m.Rows += s.Rows
	m.Writes += s.Requests

	x := &r.scratch
	x.bound.fill(s.Stored)
	x.likely.fill(r.likelyStored(s, now))
	if len(x.bound) < len(s.Stored) {
		m.MissedRows += s.Rows
		h.noteMissed(s, now)
	}
	for _, level := range h.topology.writes {
		x.write = h.topology.writeSets(x.write, level, s.Range, r.self)
		acknowledged := x.bound.acknowledged(x.write)
		m.level(level).Write.observe(acknowledged, s.Rows)
		if acknowledged != sampling.Missed {
			x.recordLags(h, m.level(level), s, level, acknowledged)
		}
	}
}

// recordLags adds the lags of a write whose quorum is x.write.
func (x *scratch) recordLags(h *history, m *levelMeasurements, s *sampling.Write, write quorum.Level, acknowledged time.Duration) {
	for _, read := range h.topology.reads {
		var safe, likely time.Duration
		overlaps := true
		for _, reader := range h.topology.coordinators {
			// While a range moves, a write has one set of the current replicas and one of the next.
			// A read may ask either, since the move can advance before the write is safe.
			x.read = h.topology.writeSets(x.read, read, s.Range, reader)
			for i := range x.read {
				asked := x.read[i : i+1]
				safe = max(safe, x.bound.safe(asked))
				likely = max(likely, x.likely.safe(asked))
				overlaps = overlaps && intersect(x.write, asked)
			}
		}
		l := m.lags(read)
		l.Bound.observe(lag(acknowledged, safe), s.Rows)
		l.Likely.observe(lag(acknowledged, likely), s.Rows)
		if !overlaps && exported(write) && exported(read) {
			entry(&h.totals, levelPair{write, read}).observe(lag(acknowledged, safe), s.Rows)
		}
	}
}

// likelyStored estimates when each replica had a write: half of its shortest round trip before
// the confirmation arrived. That is too early where the way out is the longer one. r.mu is held.
func (r *Recorder) likelyStored(s *sampling.Write, now time.Time) []time.Duration {
	number := r.periodAt(now)
	for age := min(number-r.shortestPeriod, len(r.shortest)); age > 0; age-- {
		r.shortest[0], r.shortest[1] = r.shortest[1], r.shortest[0]
		clear(r.shortest[0])
	}
	r.shortestPeriod = number

	stored := append(r.scratch.stored[:0], s.Stored...)
	for i, member := range s.Ring.Writers(s.Placement, s.Range) {
		if stored[i] == sampling.Missed {
			continue
		}
		id := s.Ring.Member(member).ID
		shortest := stored[i]
		if known, ok := r.shortest[0][id]; ok {
			shortest = min(shortest, known)
		}
		r.shortest[0][id] = shortest
		if known, ok := r.shortest[1][id]; ok {
			shortest = min(shortest, known)
		}
		stored[i] -= shortest / 2
	}
	r.scratch.stored = stored
	return stored
}

func (h *history) noteMissed(s *sampling.Write, now time.Time) {
	if h.missedAt == nil {
		h.missedAt = map[ring.NodeID]time.Time{}
	}
	for i, member := range s.Ring.Writers(s.Placement, s.Range) {
		if s.Stored[i] == sampling.Missed {
			h.missedAt[s.Ring.Member(member).ID] = now
		}
	}
}

// Report returns the part of a member's report that comes from samples: those of the last window,
// and the replicas' last misses, however long ago.
func (r *Recorder) Report(placement string, window time.Duration) *MemberReport {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := &MemberReport{SinceMissed: map[ring.NodeID]time.Duration{}}
	h := r.placements[placement]
	if h == nil {
		return report
	}
	now := time.Now()
	first := r.periodAt(now.Add(-min(window, MaxWindow)))
	for i := range h.recent {
		if p := &h.recent[i]; p.number >= first {
			report.Measurements.add(&p.Measurements)
		}
	}
	for id, at := range h.missedAt {
		report.SinceMissed[id] = now.Sub(at)
	}
	return report
}
