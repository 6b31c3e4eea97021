package coordinator

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

// candidate is a live replica that a read may ask.
type candidate struct {
	id    ring.NodeID
	place int // in Ring.Writers
	distance
	asked   time.Time // its last question
	pending int       // questions without an answer
	heard   bool
	code    wire.Code // of its last answer
	heardAt time.Time // when that came
}

// distance orders replicas: this node, its zone, its datacenter, the others, those that
// refused lately or let writes wait; within these by latency, in steps of a quarter, so that
// equally near ones share the load.
type distance struct{ rank, step int }

// candidates returns the replicas that a level's sets count and that can be reached, nearest
// first, and the sets by their places there.
// If among names replicas, no others count.
func (c *Coordinator) candidates(l quorum.Level, at *quorum.Place, among ...ring.NodeID) ([]candidate, quorum.Sets, error) {
	sets, err := l.Reads(make(quorum.Sets, 0, 2), at)
	if err != nil {
		return nil, nil, err
	}
	var self ring.Member
	if i, ok := at.Ring.Index(c.env.Self); ok {
		self = *at.Ring.Member(i)
	}
	var reachable quorum.Replicas
	now, counted, writers := time.Now(), sets.Members(), at.Ring.Writers(at.Placement, at.Range)
	near := make([]candidate, 0, counted.Len())
	for i := range counted.All() {
		m := at.Ring.Member(writers[i])
		if len(among) > 0 && !slices.Contains(among, m.ID) {
			continue
		}
		if m.ID == c.env.Self || c.env.Liveness.Reachable(m.ID) {
			reachable.Add(i)
			near = append(near, candidate{id: m.ID, place: i, distance: c.distance(&self, m, now)})
		}
	}
	if err := sets.Unavailable(reachable); err != nil {
		return nil, nil, err
	}
	c.shuffle(near)
	slices.SortStableFunc(near, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.step, b.step))
	})
	places := make([]int, len(near))
	for i := range near {
		places[i] = near[i].place
	}
	sets.Reorder(places)
	return near, sets, nil
}

// distance is how far a replica is from this node, self.
func (c *Coordinator) distance(self, m *ring.Member, now time.Time) distance {
	d := distance{rank: 3}
	switch {
	case c.latencies.Refuses(m.ID, now) || !c.alive(m.ID):
		d.rank = 4
	case m.ID == self.ID:
		return distance{}
	case m.Datacenter == self.Datacenter && m.Zone == self.Zone:
		d.rank = 1
	case m.Datacenter == self.Datacenter:
		d.rank = 2
	}
	if average := c.latencies.Replica(m.ID, now); average > 0 {
		d.step = stepOf(average)
	}
	return d
}

// shuffle spreads reads over equally near replicas.
func (c *Coordinator) shuffle(near []candidate) {
	var random rand.PCG // of its own, so that reads share no lock
	random.Seed(0, c.shuffles.Add(1))
	for i := len(near) - 1; i > 0; i-- {
		j := random.Uint64() % uint64(i+1)
		near[i], near[j] = near[j], near[i]
	}
}

// gather asks candidates, nearest first, and collects what they answer: the I/O
// of reads. It belongs to the goroutine of the request. Each question takes a kept goroutine until
// it is answered or ctx ends: even this node's own, so that a read can hedge when its disk hangs.
type gather[A any] struct {
	c      *Coordinator
	ctx    context.Context
	cancel context.CancelFunc
	of     operation

	candidates []candidate
	sets       quorum.Sets     // of candidates: who has to answer
	asked      quorum.Replicas // candidates that were chosen
	replies    chan *reply[A]
	timer      *time.Timer // when to hedge
	delay      time.Duration

	failures quorum.Tracker // of candidates; acks are set when the error is made
	detail   string
	newest   uint64 // the newest catalog version that a replica told of
	from     ring.NodeID
}

// reply is what one candidate answered to one question.
type reply[A any] struct {
	candidate int
	digest    bool
	answer    A
	err       error
	took      time.Duration
}

// event is why a wait has ended.
type event uint8

const (
	answered event = iota
	failed         // a candidate failed, but there are enough others
	slow           // no answer within the hedge delay
)

var eventNames = [...]string{failed: "failed", slow: "slow"}

// questions is how many questions at a time a candidate may be asked.
const questions = 2

func newGather[A any](ctx context.Context, deadline time.Time, c *Coordinator, of operation, candidates []candidate, sets quorum.Sets) *gather[A] {
	g := &gather[A]{
		c: c, of: of, candidates: candidates, sets: sets,
		replies:  make(chan *reply[A], questions*len(candidates)),
		delay:    c.latencies.Hedge(of),
		failures: quorum.NewTracker(sets, quorum.First(len(candidates))),
	}
	g.ctx, g.cancel = context.WithDeadline(ctx, deadline)
	g.timer = time.NewTimer(g.delay)
	return g
}

// stop ends the questions that nobody waits for any more.
func (g *gather[A]) stop() {
	g.timer.Stop()
	g.cancel()
	now := time.Now()
	for i := range g.candidates {
		if c := &g.candidates[i]; c.pending > 0 {
			g.c.latencies.Lost(c.id, g.of, now.Sub(c.asked), g.delay, now)
		}
	}
}

// ask puts a question to a candidate.
func (g *gather[A]) ask(i int, digest bool, question func(context.Context, ring.NodeID) (A, error)) {
	c := &g.candidates[i]
	g.asked.Add(i)
	c.pending++
	c.asked = time.Now()
	start, id := c.asked, c.id
	g.c.admission.BeginTask()
	g.c.workers.Go(func() {
		defer g.c.admission.EndTask()
		a, err := question(g.ctx, id)
		g.replies <- &reply[A]{candidate: i, digest: digest, answer: a, err: err, took: time.Since(start)}
	})
}

// choose returns as few candidates as are enough, the nearest ones, beside some that were
// chosen before and have not failed.
func (g *gather[A]) choose(before quorum.Replicas) quorum.Replicas {
	return g.sets.Fewest(quorum.First(len(g.candidates))&^g.failures.Failed, before)
}

// spare returns the nearest candidate that was not chosen yet and can help: in the place of
// one that has failed, or beside those that were not heard.
func (g *gather[A]) spare(why event, heard quorum.Replicas) (i int, ok bool) {
	if why == failed {
		heard = g.asked &^ g.failures.Failed
	}
	if i, ok = (g.sets.Lacking(heard) &^ g.asked).Next(); ok {
		g.hedged(why)
	}
	return i, ok
}

// hedged counts that one more candidate is asked than the level needs.
func (g *gather[A]) hedged(why event) {
	g.c.metrics.hedges.WithLabelValues(opNames[g.of.Op], eventNames[why]).Inc()
}

// wait returns the next thing that happens, with its reply unless that is slow. The error is that
// too few candidates are left, or no time; got are those that have answered, for the error.
func (g *gather[A]) wait(got quorum.Replicas) (*reply[A], event, error) {
	select {
	case r := <-g.replies:
		return g.hear(r, got)
	case <-g.timer.C:
		g.timer.Reset(g.delay)
		return nil, slow, nil
	case <-g.ctx.Done():
		return nil, failed, g.sets.Timeout(got, false)
	}
}

// hear takes note of a reply.
func (g *gather[A]) hear(r *reply[A], got quorum.Replicas) (*reply[A], event, error) {
	c := &g.candidates[r.candidate]
	c.pending--
	c.heard, c.code = true, wire.OK
	c.heardAt = c.asked.Add(r.took)
	if r.err == nil {
		g.c.latencies.Observe(c.id, g.of, r.took, time.Now())
		return r, answered, nil
	}
	if g.ctx.Err() != nil {
		g.c.latencies.Lost(c.id, g.of, r.took, g.delay, time.Now())
		return r, failed, g.sets.Timeout(got, false)
	}
	g.c.latencies.Refused(c.id, time.Now())
	return r, failed, g.fail(r.candidate, r.err, got)
}

// fail counts a candidate out. The error is that the level cannot be reached.
func (g *gather[A]) fail(i int, err error, got quorum.Replicas) error {
	c := &g.candidates[i]
	if g.failures.Failed.Has(i) {
		return nil
	}
	v := verdictOf(err)
	c.code, g.detail = v.Code, v.Detail
	if v.Code == wire.StaleCatalog && v.Version > g.newest {
		g.newest, g.from = v.Version, c.id
	}
	if what := g.failures.Add(i, v.Code); what == quorum.Open {
		return nil
	}
	told := g.failures
	told.Acks = got
	return told.Err(false, g.of.Table, g.detail)
}

// verdictOf returns the verdict behind an error of Peers.
func verdictOf(err error) wire.Verdict {
	var e *wire.Error
	switch {
	case errors.As(err, &e):
		return e.Verdict
	case errors.Is(err, context.DeadlineExceeded):
		return wire.Verdict{Code: wire.Timeout}
	}
	return wire.Verdict{Code: wire.Failed, Detail: err.Error()}
}

// receipt says what the candidates had answered by now.
func (g *gather[A]) receipt(version uint64, start time.Time) *Receipt {
	r := &Receipt{Version: version, Latency: time.Since(start)}
	for i := range g.candidates {
		c := &g.candidates[i]
		outcome := "not asked"
		switch {
		case c.heard:
			outcome = c.code.String()
		case c.pending > 0:
			outcome = "pending"
		}
		r.Replicas = append(r.Replicas, ReplicaReceipt{Node: c.id, Outcome: outcome, Latency: latencyOf(start, c.heardAt)})
	}
	return r
}
