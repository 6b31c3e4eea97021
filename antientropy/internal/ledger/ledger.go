// Package ledger records when anti-entropy last verified each range with each other replica, by
// finding no difference or by repairing it. It counts rounds: passes in which all were verified.
//
// Nothing of it is on disk. The hashes of leaves are, so that after a restart one
// comparison of them fills the ledger again.
package ledger

import (
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Ledger is safe for concurrent use. Its times are those when comparisons began, by a
// clock that nobody sets.
type Ledger struct {
	self  ring.NodeID
	start time.Time

	mu     sync.Mutex // guards the fields below
	view   *schema.View
	last   map[partner]verified
	unread map[token.RangeID]time.Duration // when something was left out that cannot be read
	round  uint64                          // how many are over
	began  time.Duration                   // the present one
	// Nothing can be overdue from before a range got its replicas, or a placement its first table.
	moved [token.Ranges]time.Duration
	used  map[string]time.Duration // by placement
}

// partner is another replica of a placement's ranges.
type partner struct {
	placement string
	peer      ring.NodeID
}

// verified says when each range was last verified with one partner, since the ledger's start.
type verified map[token.RangeID]time.Duration

// New makes the ledger of a node.
func New(self ring.NodeID) *Ledger {
	return &Ledger{self: self, start: time.Now(), last: map[partner]verified{}, unread: map[token.RangeID]time.Duration{}}
}

// meet takes up a newer view: ranges that have other replicas since are not verified
// any more. l.mu is held.
func (l *Ledger) meet(v *schema.View) {
	if !v.Newer(l.view) {
		return
	}
	for p, ranges := range l.last {
		for id := range ranges {
			if l.view.Version.Generation != v.Version.Generation || v.Ring.ChangedAt(id) > l.view.Version.Number {
				delete(ranges, id)
			}
		}
		if len(ranges) == 0 {
			delete(l.last, p)
		}
	}
	if l.view != nil {
		l.noteChanges(v)
	}
	l.view = v
}

// noteChanges records which ranges and placements are new in the view after l.view. l.mu is held.
func (l *Ledger) noteChanges(v *schema.View) {
	now := time.Since(l.start)
	for id := range token.RangeID(token.Ranges) {
		if l.view.Version.Generation != v.Version.Generation || v.Ring.ChangedAt(id) > l.view.Version.Number {
			l.moved[id] = now
		}
	}
	used := map[string]time.Duration{}
	for placement := range v.Ring.Placements() {
		name := overlap.Name(v, placement)
		if old, ok := l.view.Ring.PlacementNamed(name); ok && l.view.HasTables(old) {
			used[name] = l.used[name]
		} else {
			used[name] = now
		}
	}
	l.used = used
}

// Credit records that a range was verified with a peer, by a comparison that went by a view:
// whatever either of the two had when it began, both have.
func (l *Ledger) Credit(v *schema.View, t overlap.Range, peer ring.NodeID, began time.Time) {
	p := partner{overlap.Name(v, t.Placement), peer}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.meet(v)
	if l.view.Version.Generation == v.Version.Generation && l.view.Ring.ChangedAt(t.ID) <= v.Version.Number {
		if l.last[p] == nil {
			l.last[p] = verified{}
		}
		l.last[p][t.ID] = max(l.last[p][t.ID], began.Sub(l.start))
	}
}

// Unread records that a comparison has left out of a range what one side cannot read.
func (l *Ledger) Unread(id token.RangeID, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unread[id] = max(l.unread[id], began.Sub(l.start))
}

// Verified returns when the comparison began that last verified a range with a peer. ok is
// false if none has since its replicas changed, or if more than a view is known here.
func (l *Ledger) Verified(v *schema.View, placement string, id token.RangeID, peer ring.NodeID) (began time.Time, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.meet(v)
	at, ok := l.last[partner{placement, peer}][id]
	return l.start.Add(at), ok && !l.view.Newer(v)
}

// Age is how long ago a range was last verified with a peer, or else became due.
func (l *Ledger) Age(v *schema.View, placement string, id token.RangeID, peer ring.NodeID) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.meet(v)
	return time.Since(l.start) - max(l.last[partner{placement, peer}][id], l.used[placement], l.moved[id])
}

// Count is how far the ranges of a placement are, each counted once for every peer.
type Count struct {
	Ranges, Never int           // all, and those that were never verified
	Round         int           // those verified in the present round
	Oldest        time.Duration // since any was last verified, or else became due
}

// Count counts the ranges of a placement.
func (l *Ledger) Count(v *schema.View, placement int) (c Count) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.meet(v)
	now := time.Since(l.start)
	used := l.used[overlap.Name(v, placement)]
	l.each(v, placement, func(id token.RangeID, at time.Duration, ok bool) {
		c.Ranges++
		c.Oldest = max(c.Oldest, now-max(at, used, l.moved[id]))
		if !ok {
			c.Never++
		} else if at > l.began {
			c.Round++
		}
	})
	return c
}

// CountAll counts the ranges of each placement of a view, and of all together.
func (l *Ledger) CountAll(v *schema.View) (by []Count, all Count) {
	for p := range v.Ring.Placements() {
		c := l.Count(v, p)
		by = append(by, c)
		all.Ranges, all.Never, all.Round = all.Ranges+c.Ranges, all.Never+c.Never, all.Round+c.Round
		all.Oldest = max(all.Oldest, c.Oldest)
	}
	return by, all
}

// each shows when the ranges that this node holds were last verified, with every other
// replica. l.mu is held.
func (l *Ledger) each(v *schema.View, placement int, see func(id token.RangeID, at time.Duration, ok bool)) {
	name := overlap.Name(v, placement)
	self, member := v.Ring.Index(l.self)
	if name == "" || !member {
		return
	}
	// Each scrape comes here, so a partner is looked up once, and not for each of its ranges.
	byMember := make([]verified, v.Ring.Members())
	for m := range uint16(len(byMember)) {
		byMember[m] = l.last[partner{name, v.Ring.Member(m).ID}]
	}
	for id := range token.RangeID(token.Ranges) {
		if !v.Ring.Holds(placement, id, self) {
			continue
		}
		for _, m := range v.Ring.Writers(placement, id) {
			if m != self {
				at, ok := byMember[m][id]
				see(id, at, ok)
			}
		}
	}
}

// Round is how many rounds are over, and when the present one began.
func (l *Ledger) Round() (over uint64, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.round, l.start.Add(l.began)
}

// EndRound begins the next round if the present one is over: every range was verified with
// every peer by comparisons that began in it. Ranges of which something cannot be read hold
// up nothing, and are returned.
func (l *Ledger) EndRound(v *schema.View) (unread []token.RangeID, over bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.meet(v); l.view.Newer(v) {
		return nil, false
	}
	over = true
	for placement := range v.Ring.Placements() {
		l.each(v, placement, func(id token.RangeID, at time.Duration, _ bool) {
			over = over && (at > l.began || l.unread[id] > l.began)
		})
	}
	if !over {
		return nil, false
	}
	for id, at := range l.unread {
		if at > l.began {
			unread = append(unread, id)
		} else {
			delete(l.unread, id)
		}
	}
	slices.Sort(unread)
	l.round, l.began = l.round+1, time.Since(l.start)
	return unread, true
}
