package antientropy

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// shared is a range in a placement, which this node shares with a peer.
type shared struct {
	placement string // its name
	id        token.RangeID
}

// schedule decides what is done next with which peer. It does nothing itself: it is told
// what has happened, and when. It belongs to Run's goroutine.
type schedule struct {
	cfg        *Config
	alive      func(ring.NodeID) bool
	order      []*peer // by id
	turn       int     // in order: who comes next
	open       map[token.RangeID]struct{}
	background int // open sessions that are not urgent
	// sources are the peers that ranges come from which are new here and have not come yet.
	sources map[shared][]*peer
	// headStart precedes the sessions of those ranges; nil: there is none.
	headStart *headStart
	// abstains is Env.Abstains.
	abstains func(token.RangeID) (after time.Time, abstains bool)
	// farness is how many sessions with a peer count as one; nil: 1.
	farness func(ring.NodeID) int
}

// peer is a node that shares ranges with this one.
type peer struct {
	id         ring.NodeID
	ranges     []shared
	due        time.Time // of the next comparison of roots; zero: something has become urgent
	round      time.Time // when all roots were compared last
	delayed    bool      // due was put off after a refusal
	higher     bool      // its id is above this node's
	asking     bool      // roots are being compared
	after      time.Time // nothing is asked before: it has failed
	failures   int
	skipped    time.Time       // when unreadable rows of a session were last logged
	queue      []shared        // that want a session
	wasShared  map[shared]bool // during adopt: the requested ranges of the earlier view
	deferred   map[shared]int
	lastError  map[shared]error // of the last session, if that has failed
	urgent     map[shared]struct{}
	full       map[shared]struct{} // of those: Scope.Full
	requests   int                 // counts additions to full
	failedFull int                 // sessions for full that have failed in a row
	open       int                 // sessions

	hinted       map[shared]time.Time // Scope.Hinted, and when
	postponement postponement
}

func newPeer(id ring.NodeID) *peer {
	return &peer{
		id: id, deferred: map[shared]int{}, lastError: map[shared]error{},
		urgent: map[shared]struct{}{}, full: map[shared]struct{}{}, hinted: map[shared]time.Time{},
	}
}

// task is something to do with a peer: compare the roots of all ranges, or make one equal.
type task struct {
	peer     *peer
	roots    []shared // nil: it is a session
	of       shared
	urgent   bool
	full     bool // Scope.Full
	requests int  // of the peer, when the task began
}

// precedesRequest reports whether a full comparison was asked for while the task ran.
func (t task) precedesRequest() bool { return t.requests != t.peer.requests }

// again is when roots are compared again of which some are urgent and not equal yet, and
// soon when the peer knew another version of the catalog.
const (
	again = 2 * time.Second
	soon  = 100 * time.Millisecond
)

// adopt takes up a view: what is shared with each peer, and what this node takes over. Of
// that complete tells what is equal with a peer already, and awaits what has not come yet.
func (s *schedule) adopt(v *schema.View, self ring.NodeID, complete func(shared, ring.NodeID) bool, awaits func(shared) bool) {
	before := map[ring.NodeID]*peer{}
	requested := map[shared]struct{}{} // of any peer
	for _, p := range s.order {
		before[p.id] = p
		maps.Copy(requested, p.full)
	}
	for _, p := range s.order {
		p.wasShared = map[shared]bool{}
		for _, r := range p.ranges {
			if _, ok := requested[r]; ok {
				p.wasShared[r] = true
			}
		}
	}
	s.order, s.sources = nil, map[shared][]*peer{}
	me, member := v.Ring.Index(self)
	met := map[uint16]*peer{}
	with := func(m uint16) *peer {
		if met[m] == nil {
			id := v.Ring.Member(m).ID
			if met[m] = before[id]; met[m] == nil {
				met[m] = newPeer(id)
			}
			met[m].ranges = nil
			s.order = append(s.order, met[m])
		}
		return met[m]
	}
	for placement := range v.Ring.Placements() {
		if !member || !v.HasTables(placement) {
			continue
		}
		for id := range token.RangeID(token.Ranges) {
			if !v.Ring.Holds(placement, id, me) {
				continue
			}
			r := shared{v.Ring.PlacementName(placement), id}
			for _, m := range v.Ring.Writers(placement, id) {
				if m != me {
					p := with(m)
					p.ranges = append(p.ranges, r)
				}
			}
		}
		transfers := v.Ring.Transfers(placement)
		for i := range transfers {
			for _, m := range transfers[i].Sources(me) {
				p, r := with(m), shared{v.Ring.PlacementName(placement), transfers[i].Range}
				if complete(r, p.id) {
					continue
				}
				p.urgent[r], p.due = struct{}{}, time.Time{}
				if awaits(r) {
					s.sources[r] = append(s.sources[r], p)
				}
			}
		}
	}
	for _, p := range s.order {
		p.forget(self)
		p.inherit(requested)
	}
	slices.SortFunc(s.order, func(a, b *peer) int { return bytes.Compare(a.id[:], b.id[:]) })
}

// forget drops what is not shared with a peer any more.
func (p *peer) forget(self ring.NodeID) {
	// The other side goes the other way, so that the two seldom want a session about the
	// same range at once.
	if p.higher = bytes.Compare(self[:], p.id[:]) < 0; !p.higher {
		slices.Reverse(p.ranges)
	}
	still := make(map[shared]struct{}, len(p.ranges))
	for _, r := range p.ranges {
		still[r] = struct{}{}
	}
	gone := func(r shared) bool { _, ok := still[r]; return !ok }
	p.queue = slices.DeleteFunc(p.queue, gone)
	maps.DeleteFunc(p.deferred, func(r shared, _ int) bool { return gone(r) })
	maps.DeleteFunc(p.lastError, func(r shared, _ error) bool { return gone(r) })
	maps.DeleteFunc(p.hinted, func(r shared, _ time.Time) bool { return gone(r) })
	for r := range p.urgent {
		if gone(r) {
			delete(p.urgent, r)
			delete(p.full, r)
		}
	}
}

// inherit adds the ranges whose full comparison was unfinished when the view changed, since they may have
// another replica now.
func (p *peer) inherit(requested map[shared]struct{}) {
	for _, r := range p.ranges {
		if _, ok := requested[r]; ok && !p.wasShared[r] {
			p.urgent[r] = struct{}{}
			p.full[r] = struct{}{}
			p.requests++
			p.due = time.Time{}
		}
	}
	p.wasShared = nil
}

// prioritize makes ranges urgent: placement is that of a scope's table; "" means all.
func (s *schedule) prioritize(now time.Time, scope Scope, placement string) {
	for _, p := range s.order {
		if scope.Peer != (ring.NodeID{}) && scope.Peer != p.id {
			continue
		}
		for _, r := range p.ranges {
			if placement != "" && placement != r.placement || scope.Ranges != nil && !slices.Contains(scope.Ranges, r.id) {
				continue
			}
			p.after, p.failures = time.Time{}, 0
			if scope.Hinted && !scope.Full {
				s.expectHints(now, p, r)
				continue
			}
			p.urgent[r] = struct{}{}
			if scope.Full {
				p.full[r] = struct{}{}
				p.requests++
				p.failedFull = 0
			}
			p.due = time.Time{}
		}
	}
}

// next is what can be done now. Peers take turns. What is urgent comes first, and what is
// not leaves it half of the room.
func (s *schedule) next(now time.Time) (t task, ok bool) {
	for _, urgent := range [...]bool{true, false} {
		for range s.order {
			p := s.order[s.turn%len(s.order)]
			s.turn = (s.turn + 1) % len(s.order)
			if urgent && len(p.urgent) == 0 || now.Before(p.after) || !s.alive(p.id) {
				continue
			}
			if ranges := p.compares(now, s.cfg.Round); ranges != nil {
				p.asking = true
				return task{peer: p, roots: ranges, urgent: urgent, requests: p.requests}, true
			}
			if t, ok := s.session(p, urgent, now); ok {
				return t, true
			}
		}
	}
	return task{}, false
}

// compares lists the ranges whose roots are to be compared now: all of them once a round, and in
// between those that are urgent. What is known to differ is made equal first, for some rounds.
func (p *peer) compares(now time.Time, round time.Duration) (ranges []shared) {
	working := len(p.queue) > 0 && p.open > 0 // a queue that stands still may wait for a range that failed
	switch {
	case p.asking || now.Before(p.due) || working && !p.due.IsZero() && now.Before(p.due.Add(patience*round)):
		return nil
	case now.Sub(p.round) >= round || len(p.urgent) == 0:
		p.round = now
		return p.ranges
	}
	for _, r := range p.ranges {
		if _, ok := p.urgent[r]; ok {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// patience is for how many rounds roots are not compared while ranges wait for sessions.
const patience = 6

// session opens one with a peer, if there is room and something to do.
func (s *schedule) session(p *peer, urgent bool, now time.Time) (t task, ok bool) {
	if !s.hasRoom(p, urgent) {
		return task{}, false
	}
	held := !urgent && p.postponement.holds(now, s.cfg.Round)
	at := slices.IndexFunc(p.queue, func(r shared) bool {
		_, taken := s.open[r.id]
		_, presses := p.urgent[r]
		postponed := held && s.mayWait(r.id)
		return !taken && presses == urgent && !postponed && s.mayCompare(p, r, now)
	})
	if at < 0 {
		return task{}, false
	}
	t = task{peer: p, of: p.queue[at], urgent: urgent, requests: p.requests}
	_, t.full = p.full[t.of]
	p.queue = slices.Delete(p.queue, at, at+1)
	s.open[t.of.id] = struct{}{}
	if p.open++; !urgent {
		s.background++
	}
	return t, true
}

// mayCompare reports whether a range may come from a peer: one that is new here comes from
// its sources, as long as they can be asked, so that it comes once. The source of its packs
// goes first, since only that one knows which rows the packs lack.
func (s *schedule) mayCompare(p *peer, r shared, now time.Time) bool {
	sources := s.sources[r]
	available := func(o *peer) bool { return !now.Before(o.after) && s.alive(o.id) }
	if h := s.headStart; h != nil && len(sources) > 0 {
		if !h.over.Load() {
			return false
		}
		first, ok := h.sourceOf(r)
		if ok && slices.ContainsFunc(sources, func(o *peer) bool { return o.id == first && available(o) }) {
			return p.id == first
		}
	}
	return slices.Contains(sources, p) || !slices.ContainsFunc(sources, available)
}

// pause is how long nothing is due, if nothing happens. Who is alive is looked up now and then.
func (s *schedule) pause(now time.Time) time.Duration {
	next := now.Add(time.Second)
	for _, p := range s.order {
		if at := later(p.due, p.after); !p.asking && at.After(now) && at.Before(next) {
			next = at
		}
	}
	return next.Sub(now)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// compared takes how the roots of ranges compare with a peer's.
func (s *schedule) compared(now time.Time, p *peer, ranges []shared, alike []message.Likeness) {
	p.asking, p.failures = false, 0
	p.delayed = false
	p.due = now.Add(s.cfg.Round)
	for i, r := range ranges {
		_, urgent := p.urgent[r]
		switch alike[i] {
		case message.Alike:
			s.equal(p, r)
		case message.Different:
			p.enqueue(r)
		case message.Unsettled:
			if p.deferred[r]++; urgent || p.deferred[r] > s.cfg.Deferrals {
				p.enqueue(r)
			}
		case message.Stale:
			if urgent {
				p.due = now.Add(soon)
			}
		}
	}
	s.retry(now, p)
}

// notCompared takes that a comparison of roots has failed. The next comparison waits even if the
// failure is no fault of the peer: a damaged record of a leaf fails each attempt, and at once.
func (s *schedule) notCompared(now time.Time, p *peer) {
	p.asking = false
	p.due = now.Add(min(again, s.cfg.Round))
}

// retry has roots compared again soon if something is urgent, but nobody works on it.
func (s *schedule) retry(now time.Time, p *peer) {
	if at := now.Add(again); len(p.queue) == 0 && p.open == 0 && len(p.urgent) > 0 && at.Before(p.due) {
		p.due = at
	}
}

// equal notes that a range is.
func (s *schedule) equal(p *peer, r shared) {
	delete(p.deferred, r)
	delete(p.lastError, r)
	delete(p.urgent, r)
	delete(p.full, r)
	delete(s.sources, r)
}

// enqueue has a session opened about a range.
func (p *peer) enqueue(r shared) {
	delete(p.deferred, r)
	if !slices.Contains(p.queue, r) {
		p.queue = append(p.queue, r)
	}
}

// ended takes that a session is over. A range that has been read at a source counts as come,
// though something may be missing that others have.
func (s *schedule) ended(now time.Time, t task, err error) {
	delete(s.open, t.of.id)
	if t.peer.open--; !t.urgent {
		s.background--
	}
	if err == nil {
		t.peer.failures = 0
		delete(t.peer.lastError, t.of)
	} else {
		t.peer.lastError[t.of] = err
	}
	// What was asked for during a session that reads less has to wait for the next.
	_, urgent := t.peer.urgent[t.of]
	_, full := t.peer.full[t.of]
	isFull := t.full && !t.precedesRequest()
	if err == nil && (t.urgent || !urgent) && (isFull || !full) {
		s.equal(t.peer, t.of)
	}
	switch {
	case !t.full:
	case err == nil:
		t.peer.failedFull = 0
	case reasonOf(err) != reasonBusy:
		t.peer.failedFull++
	}
	if pulledAll(err) {
		delete(s.sources, t.of)
	}
	s.retry(now, t.peer)
	if reasonOf(err) == reasonBusy {
		t.peer.deferred[t.of] = s.cfg.Deferrals // the range has waited its turn, and must not begin to wait again
		t.peer.delay(now)
	}
}

// delay puts the next comparison off a little, once, after a session was refused as busy. Two replicas
// whose rounds are in step open their sessions together, and refuse each other's pulls. They would do
// so in every round, so they delay by different amounts. One that alone is refused leaves the step too.
func (p *peer) delay(now time.Time) {
	if p.delayed || p.due.IsZero() {
		return
	}
	by := max(p.due.Sub(now), again) / 10
	if p.higher {
		by *= 2
	}
	p.due, p.delayed = later(p.due, now).Add(by), true
}

// failed leaves a peer alone for a while.
func (s *schedule) failed(now time.Time, p *peer) (pause time.Duration) {
	pause = conc.Backoff(s.cfg.BackoffMin, s.cfg.BackoffMax, p.failures)
	p.failures++
	p.after = now.Add(pause)
	return pause
}
