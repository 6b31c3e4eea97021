package antientropy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Gaps are what is missing here, or cannot be read: *replica.Replica.
type Gaps interface {
	// Gaps lists them, the nearest to being whole first.
	Gaps() []storage.Gap
	// Locate finds how far damage goes that was met.
	Locate(ctx context.Context, g storage.Gap) error
	// Parts cuts a damaged gap by the leaves that have rows in it.
	Parts(ctx context.Context, g storage.Gap) ([]storage.Gap, error)
	// Drop removes what is stored there, unless it can be read by now; Filled ends a gap.
	Drop(ctx context.Context, g storage.Gap) (dropped bool, err error)
	Filled(g storage.Gap) error
}

// peers are other replicas, which help to fill gaps.
type peers interface {
	// show has a peer read all of a gap. An error: it could not.
	show(ctx context.Context, v *schema.View, peer ring.NodeID, g storage.Gap) error
	// fill pulls what a peer has of a gap.
	fill(ctx context.Context, v *schema.View, peer ring.NodeID, g storage.Gap) error
	// check drops of the next rows after a key what was deleted, going by a peer, and has none
	// of the others as far as they answer. shown is false if the peer cannot read them.
	check(ctx context.Context, v *schema.View, peer ring.NodeID, others []ring.NodeID, g storage.Gap, after []byte) (next []byte, shown bool, err error)
}

// rebuild fills again what cannot be read. It belongs to one goroutine.
type rebuild struct {
	a      *AntiEntropy
	peers  peers
	filled map[filledBy]struct{}
}

// filledBy is a gap, and a peer that has filled it.
type filledBy struct {
	gap  uint64
	peer ring.NodeID
}

func newRebuild(a *AntiEntropy, p peers) *rebuild {
	return &rebuild{a: a, peers: p, filled: map[filledBy]struct{}{}}
}

// step takes every gap as far as other replicas allow now.
func (r *rebuild) step(ctx context.Context) (idle time.Duration, err error) {
	v := r.a.env.Replica.View()
	if v == nil {
		return r.a.cfg.Rebuild, nil
	}
	gaps := r.a.env.Gaps.Gaps()
	for _, g := range gaps {
		same := func(o storage.Gap) bool { return o.ID == g.ID }
		if slices.ContainsFunc(r.a.env.Gaps.Gaps(), same) { // one block is met by many ranges, and located once
			err = errors.Join(err, r.advance(ctx, v, g))
		}
	}
	for by := range r.filled {
		if !slices.ContainsFunc(gaps, func(g storage.Gap) bool { return g.ID == by.gap }) {
			delete(r.filled, by)
		}
	}
	return r.a.cfg.Rebuild, err
}

// advance takes a gap to its next stage.
func (r *rebuild) advance(ctx context.Context, v *schema.View, g storage.Gap) error {
	switch g.Stage {
	case storage.Met:
		return r.a.env.Gaps.Locate(ctx, g)
	case storage.Damaged, storage.Dropping:
		return r.drop(ctx, v, g)
	case storage.Doubted:
		return r.check(ctx, v, g)
	case storage.Dropped:
		return r.fill(ctx, v, g)
	}
	return nil
}

// drop removes what cannot be read, once other replicas have read all of it. What only
// this one had is lost.
func (r *rebuild) drop(ctx context.Context, v *schema.View, g storage.Gap) error {
	parts, err := r.a.env.Gaps.Parts(ctx, g)
	if err != nil {
		return err
	}
	lost := false
	for _, p := range parts {
		others := r.others(v, p.Leaf)
		lost = lost || len(others) == 0 && r.holds(v, p.Leaf)
		if len(others) > 0 && !r.shown(ctx, v, p, others) {
			return nil
		}
	}
	dropped, err := r.a.env.Gaps.Drop(ctx, g)
	if err == nil && dropped && lost {
		r.a.env.Logger.Error("damaged data is lost: no remaining replica has a copy", "ranges", g.Ranges, "since", g.Since, "error", g.Reason)
		r.a.lost.Add(int64(len(g.Ranges)))
		r.a.metrics.lost.Add(float64(len(g.Ranges)))
	}
	return err
}

// shown has a part read by the first of the others that can.
func (r *rebuild) shown(ctx context.Context, v *schema.View, p storage.Gap, others []ring.NodeID) bool {
	return slices.ContainsFunc(others, func(id ring.NodeID) bool {
		if !r.a.env.Alive(id) {
			return false
		}
		err := r.peers.show(ctx, v, id, p)
		if err != nil {
			r.a.env.Logger.Debug("a replica cannot supply the damaged keys", "node", id, "range", p.Leaf.Range, "error", err)
		}
		return err == nil
	})
}

// fill pulls what was dropped from every other replica: each may have something that no
// other one has.
func (r *rebuild) fill(ctx context.Context, v *schema.View, g storage.Gap) error {
	left := false
	for _, id := range r.others(v, g.Leaf) {
		by := filledBy{g.ID, id}
		if _, ok := r.filled[by]; ok {
			continue
		}
		err := errors.New("it is not alive")
		if r.a.env.Alive(id) {
			err = r.peers.fill(ctx, v, id, g)
		}
		if err != nil {
			left = true
			r.a.env.Logger.Debug("cannot restore a damaged span from a replica", "node", id, "range", g.Leaf.Range, "error", err)
			continue
		}
		r.filled[by] = struct{}{}
	}
	if left {
		return nil
	}
	return r.finish(g)
}

// check compares rows, whose deletions may be lost, with replicas that have them whole.
// Where none has, they stay.
func (r *rebuild) check(ctx context.Context, v *schema.View, g storage.Gap) error {
	others := r.others(v, g.Leaf)
	for after := []byte(nil); len(others) > 0; {
		next, ok := r.checkNext(ctx, v, g, others, after)
		if !ok {
			return nil // from the beginning, when others answer
		}
		if after = next; next == nil {
			break
		}
	}
	return r.finish(g)
}

// checkNext compares the next rows with the first replica that can read them. ok is false if
// some that may be able to do not answer.
func (r *rebuild) checkNext(ctx context.Context, v *schema.View, g storage.Gap, others []ring.NodeID, after []byte) (next []byte, ok bool) {
	refused := 0
	for _, id := range others {
		if !r.a.env.Alive(id) {
			continue
		}
		beside := slices.DeleteFunc(slices.Clone(others), func(o ring.NodeID) bool { return o == id || !r.a.env.Alive(o) })
		next, shown, err := r.peers.check(ctx, v, id, beside, g, after)
		if err == nil {
			return next, true
		}
		r.a.env.Logger.Debug("cannot compare rows with a replica", "node", id, "range", g.Leaf.Range, "error", err)
		if shown {
			continue
		}
		if refused++; refused == len(others) {
			return next, true
		}
	}
	return nil, false
}

// finish ends a gap.
func (r *rebuild) finish(g storage.Gap) error {
	if err := r.a.env.Gaps.Filled(g); err != nil {
		return err
	}
	if slices.ContainsFunc(r.a.env.Gaps.Gaps(), func(o storage.Gap) bool { return slices.Contains(o.Ranges, g.Leaf.Range) }) {
		return nil
	}
	r.a.env.Logger.Info("range restored; quarantine lifted", "range", g.Leaf.Range, "after", g.Reason)
	r.a.metrics.rebuilt.Inc()
	r.a.Urge(Scope{Ranges: []token.RangeID{g.Leaf.Range}})
	return nil
}

// holds reports whether this node is a replica of a leaf.
func (r *rebuild) holds(v *schema.View, l record.Leaf) bool {
	t := v.Table(l.Table)
	self, member := v.Ring.Index(r.a.env.Self)
	return t != nil && member && v.Ring.Holds(t.Placement, l.Range, self) && (l.Space != record.SpaceWindows || l.Window >= t.Floor)
}

// others lists the other replicas of a leaf, without those that are dead or were given up
// by a change of the layout. A replica of now has only those of now: what is to become
// one has nothing that these have not, and may be filled from here.
func (r *rebuild) others(v *schema.View, l record.Leaf) (all []ring.NodeID) {
	if !r.holds(v, l) {
		return nil
	}
	placement := v.Table(l.Table).Placement
	self, _ := v.Ring.Index(r.a.env.Self)
	from := v.Ring.Current(placement, l.Range)
	if !slices.Contains(from, self) {
		from = v.Ring.Writers(placement, l.Range)
	}
	for _, i := range from {
		m := v.Ring.Member(i)
		if c := v.Ring.Change(); i != self && m.State != ring.Dead && (c == nil || c.WaitsFor(m)) {
			all = append(all, m.ID)
		}
	}
	return all
}
