package antientropy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Gaps are what is missing here, or cannot be read: Replica.Quarantine in package replica.
type Gaps interface {
	// All lists them, the nearest to being whole first. The list must not be changed.
	All() []storage.Gap
	// Has reports whether a range has one, and so is in quarantine.
	Has(id token.RangeID) bool
	// Before returns what can be walked of a span before something is missing; met is
	// false if nothing is. To those who fill a gap, what was dropped is not missing.
	Before(s storage.Span, filling bool) (part storage.Span, met bool)
	// Locate finds how far damage goes that was met, or whether known damage is still there.
	Locate(ctx context.Context, g storage.Gap) error
	// Drop removes its unreadable blocks, unless they can be read by now.
	Drop(ctx context.Context, g storage.Gap) (dropped bool, err error)
	// Advance takes many gaps to their next stage in one write.
	Advance(done []storage.Gap) error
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

// rebuild fills again what cannot be read.
type rebuild struct {
	a     *AntiEntropy
	peers peers
	// lost has the IDs of the gaps that no replica can fill, as of the last pass. A map is replaced,
	// never changed.
	lost atomic.Pointer[map[uint64]bool]

	turn     chan struct{} // one slot, held during a pass; guards the fields below
	progress map[uint64]*gapProgress
	// recovered has the Since of each unwitnessed damage of which a peer had a row that was missing here.
	recovered map[int64]bool
	unchecked token.Set // the ranges that reportUnchecked has counted
}

// gapProgress is what is remembered of a gap between passes.
type gapProgress struct {
	filledBy []ring.NodeID
	blocked  int       // the part that found no witness in the last pass
	refused  time.Time // since when all other replicas have been damaged in some part too
	read     time.Time // when its blocks were last read
	// contested is when another replica was first found damaged beside a witness; see contestedPasses.
	contested time.Time

	lossRecorded bool // by Env.RecordLoss
}

// pass is one attempt at all gaps.
type pass struct {
	*rebuild
	view   *schema.View
	accept bool            // the operator gives up what no replica can read
	lost   map[uint64]bool // gaps that wait for that
	done   []storage.Gap   // checked or filled, and not yet recorded as that

	// One call of Env.RecordLoss serves all gaps of a pass.
	triedRecord bool
	recordErr   error
}

func newRebuild(a *AntiEntropy, p peers) *rebuild {
	r := &rebuild{a: a, peers: p, turn: make(chan struct{}, 1), progress: map[uint64]*gapProgress{}, recovered: map[int64]bool{}}
	r.lost.Store(new(map[uint64]bool))
	return r
}

// step takes every gap as far as other replicas allow now.
func (r *rebuild) step(ctx context.Context) (idle time.Duration, err error) {
	return r.a.cfg.Rebuild, r.run(ctx, false)
}

// writesPerPass is about how often a pass records its progress. Each write costs the whole list.
const writesPerPass = 8

// run makes one pass.
func (r *rebuild) run(ctx context.Context, accept bool) (err error) {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	p := pass{rebuild: r, view: r.a.env.Replica.View(), accept: accept, lost: map[uint64]bool{}}
	if p.view == nil {
		return nil
	}
	gaps := r.a.env.Gaps.All()
	for _, g := range gaps {
		if ctx.Err() != nil {
			return errors.Join(err, p.record())
		}
		err = errors.Join(err, p.advance(ctx, g))
		if len(p.done) > len(gaps)/writesPerPass {
			err = errors.Join(err, p.record())
		}
	}
	r.lost.Store(&p.lost)
	r.forgetAllBut(gaps)
	return errors.Join(err, p.recordErr, p.record())
}

// forgetAllBut drops what is remembered of gaps that have ended.
func (r *rebuild) forgetAllBut(gaps []storage.Gap) {
	ids := make(map[uint64]bool, len(gaps))
	for i := range gaps {
		ids[gaps[i].ID] = true
	}
	maps.DeleteFunc(r.progress, func(id uint64, _ *gapProgress) bool { return !ids[id] })
	if len(gaps) == 0 {
		clear(r.recovered)
		r.unchecked = token.Set{}
	}
}

func (r *rebuild) progressOf(g storage.Gap) *gapProgress {
	if r.progress[g.ID] == nil {
		r.progress[g.ID] = &gapProgress{refused: time.Now(), read: time.Now()}
	}
	return r.progress[g.ID]
}

// advance takes a gap to its next stage.
func (p *pass) advance(ctx context.Context, g storage.Gap) error {
	same := func(o storage.Gap) bool { return o.ID == g.ID }
	switch {
	case g.Stage == storage.Dropped:
		p.fill(ctx, g)
	case g.Stage == storage.Doubted:
		p.check(ctx, g)
	case g.Stage == storage.Undecodable:
	case !slices.ContainsFunc(p.a.env.Gaps.All(), same): // one block is met by many ranges, and located once
	case g.Stage == storage.Met, g.Stage == storage.Damaged && g.Damage == nil: // the gaps of release 0.3 are too wide
		return p.a.env.Gaps.Locate(ctx, g)
	default:
		return p.drop(ctx, g)
	}
	return nil
}

// fill pulls what was dropped from every other replica: each may have something that no
// other one has.
func (p *pass) fill(ctx context.Context, g storage.Gap) {
	progress, left := p.progressOf(g), false
	for _, id := range p.others(p.view, g.Leaf) {
		if slices.Contains(progress.filledBy, id) {
			continue
		}
		err := errors.New("it is not alive")
		if p.a.env.Alive(id) {
			err = p.peers.fill(ctx, p.view, id, g)
		}
		if err != nil {
			left = true
			p.a.env.Logger.Debug("cannot restore a damaged span from a replica", "node", id, "range", g.Leaf.Range, "error", err)
			continue
		}
		progress.filledBy = append(progress.filledBy, id)
	}
	// If no replica had any row that was missing here, all have lost the same ones.
	lost := g.Unwitnessed && !p.recovered[g.Since.UnixNano()] && p.holds(p.view, g.Leaf)
	switch {
	case left:
	case lost && !p.accept, lost && !p.mayGiveUp(ctx, g):
		p.lost[g.ID] = true
	case lost:
		p.reportLoss(g)
		fallthrough
	default:
		p.done = append(p.done, g)
	}
}

// check compares rows, whose deletions may be lost, with replicas that have them whole.
// Where none has, they stay.
func (p *pass) check(ctx context.Context, g storage.Gap) {
	others := p.others(p.view, g.Leaf)
	if len(others) == 0 && !p.keepUnchecked(ctx, g) {
		return
	}
	for after := []byte(nil); len(others) > 0; {
		next, ok := p.checkNext(ctx, p.view, g, others, after)
		if !ok {
			return // from the beginning, when others answer
		}
		if after = next; next == nil {
			break
		}
	}
	p.done = append(p.done, g)
}

// checkNext compares the next rows with the first replica that can read them. ok is false if
// some that may be able to do not answer.
func (p *pass) checkNext(ctx context.Context, v *schema.View, g storage.Gap, others []ring.NodeID, after []byte) (next []byte, ok bool) {
	refused := 0
	var skipTo []byte // the end of the refused rows; a replica that has lost a log names none
	for _, id := range others {
		if !p.a.env.Alive(id) {
			continue
		}
		beside := slices.DeleteFunc(slices.Clone(others), func(o ring.NodeID) bool { return o == id || !p.a.env.Alive(o) })
		next, shown, err := p.peers.check(ctx, v, id, beside, g, after)
		if err == nil {
			return next, true
		}
		p.a.env.Logger.Debug("cannot compare rows with a replica", "node", id, "range", g.Leaf.Range, "error", err)
		if shown {
			continue
		}
		if next != nil {
			skipTo = next
		}
		if refused++; refused == len(others) {
			return skipTo, p.keepUnchecked(ctx, g)
		}
	}
	return nil, false
}

// record takes the gaps that are done to their next stage, and has the ranges verified that are whole again.
func (p *pass) record() error {
	done := p.done
	p.done = nil
	if len(done) == 0 {
		return nil
	}
	if err := p.a.env.Gaps.Advance(done); err != nil {
		return err
	}
	var ended, left token.Set
	for i := range done {
		ended.Add(done[i].Leaf.Range)
	}
	for _, g := range p.a.env.Gaps.All() {
		for _, id := range g.Ranges {
			left.Add(id)
		}
	}
	restored := slices.Collect(ended.Without(left).All())
	if len(restored) > 0 {
		p.a.env.Logger.Info("range restored; quarantine lifted", "ranges", restored, "after", done[0].Reason)
		p.a.metrics.rebuilt.Add(float64(len(restored)))
		p.a.Prioritize(Scope{Ranges: restored})
	}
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
