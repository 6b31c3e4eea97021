package coordinator

import (
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// samplers pick the requests that Env.Samples is told about.
type samplers struct {
	writes, reads *sampling.Sampler
	pool          sync.Pool // of *writeSample
}

// writeSample times the responses to one group. It outlives the clients' wait: the replicas that
// respond after the level is reached are the ones that make reads stale.
type writeSample struct {
	sampling.Write
	sent    time.Time
	pending int // responses
}

// beginSample decides whether to sample a group that is about to be sent to so many nodes.
func (g *group) beginSample(asked int) {
	c := g.d.c
	if c.env.Samples == nil {
		return
	}
	weight := c.samplers.writes.Pick(g.d.start, uint64(g.first))
	if weight == 0 {
		return
	}
	s, ok := c.samplers.pool.Get().(*writeSample)
	if !ok {
		s = &writeSample{}
	}
	s.Write = sampling.Write{
		Ring: g.d.terms.view.Ring, Placement: g.placement, Range: g.token.Range(),
		Rows: weight * float64(g.wire.Count), Stored: s.Stored[:0],
	}
	for _, w := range g.writes {
		s.Requests += weight / float64(len(w.groups))
	}
	for range g.members {
		s.Stored = append(s.Stored, sampling.Missed)
	}
	s.sent = time.Now()
	s.pending = asked
	g.sample = s
}

// timeResponse adds a response to the group's sample, and returns the sample if that completes it.
// g.mu is held, and g.codes has the response: so the time is taken before any client is told.
func (g *group) timeResponse(tag uint32) *writeSample {
	s := g.sample
	if s == nil {
		return nil
	}
	switch g.codes[tag] {
	case int16(wire.OK), int16(wire.Late): // not codeHinted: reads do not see hints
		s.Stored[tag] = time.Since(s.sent)
	case int16(wire.UnknownTable): // it was dropped, so nobody can read the rows
		g.sample = nil
		return nil
	}
	s.pending--
	if s.pending > 0 {
		return nil
	}
	g.sample = nil
	return s
}

func (c *Coordinator) recordWrite(s *writeSample) {
	c.env.Samples.RecordWrite(&s.Write)
	s.Ring = nil
	c.samplers.pool.Put(s)
}

// sampleRead may report a read of one partition that has succeeded.
func (c *Coordinator) sampleRead(level quorum.Level, table uint32, start time.Time, latency time.Duration) {
	if c.env.Samples == nil {
		return
	}
	weight := c.samplers.reads.Pick(start, uint64(table))
	if weight == 0 {
		return
	}
	view := c.env.View()
	if t := view.Table(table); t != nil {
		c.env.Samples.RecordRead(sampling.Read{Ring: view.Ring, Placement: t.Placement, Level: uint8(level), Requests: weight, Latency: latency})
	}
}
