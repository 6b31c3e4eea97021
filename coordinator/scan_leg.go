package coordinator

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/sieve"
	"github.com/dunlindb/dunlin/token"
	"github.com/dunlindb/dunlin/wire"
)

// leg is one step of a scan: it asks each node once about all ranges that it wants of it, and
// others in the place of those that fail or are slow, until each range has its level. It belongs
// to the goroutine of the request; one more for each question ends with the answer or with ctx.
type leg struct {
	c       *Coordinator
	wire    wire.ScanRequest // what all questions share; ranges and limit are divided among them
	panels  []*panel
	unsent  []*question
	sent    []*question
	replies chan *question
	opening wire.ScanCost // the limit of those who are asked about the first range
	delay   time.Duration // until spares are asked
	longest time.Duration // that an answer has taken
}

// panel is ranges that have the same replicas, and how these have answered.
type panel struct {
	ranges     token.Set
	candidates []candidate
	questions  []*question // by candidate
	sets       quorum.Sets
	tracker    quorum.Tracker
	asked      quorum.Replicas
	slow       quorum.Replicas
	detail     string // of the last failure
	stale      staleError
}

// question is what one node is asked, and its answer.
type question struct {
	wire.ScanRequest
	to    ring.NodeID
	asked time.Time
	heard bool

	answer wire.ScanAnswer // with err, its goroutine's until that has replied
	err    error
}

// run returns when all ranges have their level; the error is why one has not.
func (l *leg) run(ctx context.Context, level quorum.Level, at quorum.Place) error {
	if err := l.convene(level, at); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer l.noteSlow()
	deadline, _ := ctx.Deadline()
	l.delay = max(l.c.cfg.HedgeDelay, min(2*l.c.legTimes.of(l.wire.Table), time.Until(deadline)/3))
	timer := time.NewTimer(l.delay)
	defer timer.Stop()
	l.replies = make(chan *question, len(l.panels[0].candidates))
	for why := answered; ; {
		open := slices.IndexFunc(l.panels, func(p *panel) bool { return !p.reached() })
		if open < 0 {
			l.c.legTimes.keep(l.wire.Table, l.longest)
			return nil
		}
		for _, p := range l.panels[open:] {
			if err := l.plan(p); err != nil {
				return err
			}
		}
		l.send(ctx, why)
		select {
		case q := <-l.replies:
			l.hear(q)
			why = failed
		case <-timer.C:
			for _, p := range l.panels {
				p.slow = p.asked &^ p.tracker.Acks
			}
			timer.Reset(l.delay)
			why = slow
		case <-ctx.Done():
			return l.panels[open].sets.Timeout(l.panels[open].tracker.Acks, false)
		}
	}
}

func (p *panel) reached() bool { return p.tracker.Outcome() == quorum.Reached }

// plan adds a panel's ranges to the questions for those candidates that it still needs. At first
// the nearest is asked for data and the others for digests. Spares are asked for data, so that
// whoever reaches the level has some.
func (l *leg) plan(p *panel) error {
	if p.asked != 0 && p.tracker.Failed|p.slow == 0 {
		return nil
	}
	if p.tracker.Outcome() != quorum.Open {
		err := p.tracker.Err(false, l.wire.Table, p.detail)
		if p.stale.err = err; p.tracker.Retry() {
			return &p.stale
		}
		return err
	}
	usable := quorum.First(len(p.candidates)) &^ p.tracker.Failed &^ p.slow
	chosen, spare := p.asked, p.asked != 0
	if spare {
		chosen = p.sets.Fewest(usable, chosen) & p.sets.Lacking(chosen&usable)
	} else {
		chosen = p.sets.Fewest(p.sets.Fewest(usable, l.handy(p)), 0)
	}
	for i := range chosen.All() {
		q := l.question(p.candidates[i].id)
		if q == nil {
			q = &question{ScanRequest: l.wire, to: p.candidates[i].id}
			q.Ranges, l.unsent = token.Set{}, append(l.unsent, q)
		}
		q.Ranges, q.Digest = q.Ranges.Or(p.ranges), q.Digest || !q.Raw && !p.sets.Single()
		if spare || p.asked == 0 || q.Raw {
			q.Data = q.Data.Or(p.ranges)
		}
		p.questions[i] = q
		p.asked.Add(i)
	}
	return nil
}

// handy returns the candidates that cost no further request.
func (l *leg) handy(p *panel) (all quorum.Replicas) {
	for i, c := range p.candidates {
		if !c.far() && (c.id == l.c.env.Self || l.question(c.id) != nil) {
			all.Add(i)
		}
	}
	return all
}

// question finds what a node is about to be asked; nil: nothing.
func (l *leg) question(to ring.NodeID) *question {
	if i := slices.IndexFunc(l.unsent, func(q *question) bool { return q.to == to }); i >= 0 {
		return l.unsent[i]
	}
	return nil
}

// send sends what was planned. Each node gets its part of the limit. Those that have the first
// range get the same, so that they end at the same row of it: then a leg always gets somewhere.
func (l *leg) send(ctx context.Context, why event) {
	first := l.wire.First.Range()
	for _, q := range l.unsent {
		q.Limit = portion(l.wire.Limit, q.Ranges.Len(), l.wire.Ranges.Len())
		if why == answered && q.Ranges.Has(first) && q.Limit.Bytes >= l.opening.Bytes {
			l.opening = q.Limit
		}
	}
	for _, q := range l.unsent {
		if q.asked = time.Now(); q.Ranges.Has(first) {
			q.Limit = l.opening
		}
		if why != answered {
			l.c.metrics.hedges.WithLabelValues(opNames[opScan], eventNames[why]).Inc()
		}
		l.c.admission.BeginTask()
		go func() {
			defer l.c.admission.EndTask()
			q.answer, q.err = l.c.env.Peers.Scan(ctx, q.to, &q.ScanRequest)
			select {
			case l.replies <- q:
			case <-ctx.Done():
			}
		}()
	}
	l.sent, l.unsent = append(l.sent, l.unsent...), l.unsent[:0]
}

// hear takes up an answer. Ranges that it does not speak for become a panel of their own.
func (l *leg) hear(q *question) {
	var v wire.Verdict
	if q.heard = true; q.err != nil {
		v = verdictOf(q.err)
		l.c.latencies.Refused(q.to, time.Now())
	} else {
		l.longest = max(l.longest, time.Since(q.asked))
	}
	whole := q.answer.Missing.Empty()
	for _, p := range l.panels {
		i := slices.Index(p.questions, q)
		if i < 0 || p.reached() {
			continue
		}
		if whole || p.ranges.And(q.answer.Missing).Empty() {
			p.hear(i, v)
			continue
		}
		missing := p.ranges.And(q.answer.Missing)
		if missing != p.ranges {
			rest := *p
			rest.ranges, rest.questions, p.ranges = p.ranges.Without(missing), slices.Clone(p.questions), missing
			rest.hear(i, v)
			l.panels = append(l.panels, &rest)
		}
		p.hear(i, wire.Verdict{Code: wire.Quarantined, Detail: "a range is in quarantine on a replica: part of the table is unreadable"})
	}
}

func (p *panel) hear(i int, v wire.Verdict) {
	p.slow.Remove(i)
	if p.tracker.Add(i, v.Code); v.Code != wire.OK {
		p.detail = v.Detail
	}
	if v.Code == wire.StaleCatalog && v.Version > p.stale.version {
		p.stale.version, p.stale.from = v.Version, p.candidates[i].id
	}
}

// noteSlow lets the next leg prefer others to those that this one has waited for in vain.
func (l *leg) noteSlow() {
	for _, q := range l.sent {
		if !q.heard && time.Since(q.asked) >= l.delay {
			l.c.latencies.Refused(q.to, time.Now())
		}
	}
}

// busy returns the ranges that are not known to be empty.
func (l *leg) busy() (all token.Set) {
	for _, q := range l.sent {
		if !q.heard {
			continue
		}
		all = all.Or(q.answer.Open)
		for i := range q.answer.Parts {
			all.Add(q.answer.Parts[i].Range)
		}
	}
	return all.And(l.wire.Ranges)
}

// findings are what a quorum has answered of a range.
type findings struct {
	panel *panel
	from  []ring.NodeID
	found []sieve.Found
	data  sieve.Found // one of them that has entries
}

// look puts the findings of a range into f, whose memory it reuses.
func (l *leg) look(id token.RangeID, f *findings) {
	p := l.panels[slices.IndexFunc(l.panels, func(p *panel) bool { return p.ranges.Has(id) })]
	*f = findings{panel: p, from: f.from[:0], found: f.found[:0]}
	for i := range p.sets.Fewest(p.tracker.Acks, 0).All() {
		q := p.questions[i]
		found := sieve.In(&q.answer, id)
		if f.from, f.found = append(f.from, q.to), append(f.found, found); q.Data.Has(id) {
			f.data = found
		}
	}
}

func (f *findings) agree() bool {
	return !slices.ContainsFunc(f.found[1:], func(o sieve.Found) bool { return !o.Equal(f.found[0]) })
}

// open reports whether a limit has ended any of them.
func (f *findings) open() bool {
	return slices.ContainsFunc(f.found, func(o sieve.Found) bool { return o.Open })
}

// cost is that of the replica that has looked at most.
func (f *findings) cost() (most wire.ScanCost) {
	for _, o := range f.found {
		if o.ScanPart != nil && o.Cost.Looks > most.Looks {
			most = o.Cost
		}
	}
	return most
}

// farthest is where the replica has ended that has come farthest.
func (f *findings) farthest() (end wire.ScanPosition) {
	for _, o := range f.found {
		if o.ScanPart != nil && sieve.Compare(&o.End, &end) > 0 {
			end = o.End
		}
	}
	return end
}
