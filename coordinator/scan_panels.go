package coordinator

import (
	"cmp"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/ring"
)

// convene groups the ranges by their replicas. It does for each panel what Coordinator.candidates
// does for a read, but looks at each member once, and the panels share their memory: a small
// table has more of them than rows.
func (l *leg) convene(level quorum.Level, at quorum.Place) (err error) {
	near, order := l.c.nearest(at.Ring)
	most := min(at.Ring.Sets(at.Placement), l.wire.Ranges.Len())
	each := len(at.Ring.Writers(at.Placement, l.wire.First.Range()))
	panels, sets := make([]panel, most), make(quorum.Sets, most)
	candidates, questions := make([]candidate, most*each), make([]*question, most*each)
	l.panels = make([]*panel, 0, most)
	places := make([]int, 0, 8)
	for left := l.wire.Ranges; !left.Empty(); {
		at.Range, _ = left.From(0)
		p, writers := &carve(&panels, 1)[0], at.Ring.Writers(at.Placement, at.Range)
		if p.sets, err = level.Reads(carve(&sets, 1)[:0], &at); err != nil {
			return err
		}
		var reachable quorum.Replicas
		places = places[:0]
		for i := range p.sets.Members().All() {
			if order[writers[i]] >= 0 {
				reachable.Add(i)
				places = append(places, i)
			}
		}
		if err := p.sets.Unavailable(reachable); err != nil {
			return err
		}
		slices.SortFunc(places, func(a, b int) int { return order[writers[a]] - order[writers[b]] })
		p.sets.Reorder(places)
		p.candidates, p.questions = carve(&candidates, len(places)), carve(&questions, len(places))
		for i, place := range places {
			p.candidates[i] = near[order[writers[place]]]
			p.candidates[i].place = place
		}
		p.ranges, p.tracker = left.And(at.Ring.Alike(at.Placement, at.Range)), quorum.NewTracker(p.sets, quorum.First(len(places)))
		l.panels, left = append(l.panels, p), left.Without(p.ranges)
	}
	return nil
}

// nearest lists the members that can be reached, nearest first. order says where each member
// is in that list; -1: nowhere.
func (c *Coordinator) nearest(r *ring.Ring) (near []candidate, order []int) {
	var self ring.Member
	if i, ok := r.Index(c.env.Self); ok {
		self = *r.Member(i)
	}
	near, order = make([]candidate, 0, r.Members()), make([]int, r.Members())
	now := time.Now()
	for i := range order {
		order[i] = -1
		if m := r.Member(uint16(i)); m.ID == c.env.Self || c.env.Liveness.Reachable(m.ID) {
			near = append(near, candidate{id: m.ID, place: i, distance: c.distance(&self, m, now)})
		}
	}
	c.shuffle(near)
	slices.SortStableFunc(near, func(a, b candidate) int { return cmp.Or(a.rank-b.rank, a.step-b.step) })
	for i := range near {
		order[near[i].place] = i
	}
	return near, order
}

// carve takes n elements off a block, or makes them if it has too few.
func carve[S ~[]E, E any](block *S, n int) (part S) {
	if len(*block) < n {
		return make(S, n)
	}
	part, *block = (*block)[:n:n], (*block)[n:]
	return part
}
