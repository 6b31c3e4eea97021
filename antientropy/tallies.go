package antientropy

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/message"
	"github.com/dunlindb/dunlin/antientropy/overlap"
	"github.com/dunlindb/dunlin/internal/replication/tally"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/token"
)

// Tallies is what the replica knows of the rows that it has applied: *replica.Replica.
type Tallies interface {
	// ReadTallies returns a reading of each range of a query, for a peer.
	ReadTallies(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Reading, error)
	// AdvanceBaselines records that this replica has all that arrived at a peer before some marks.
	AdvanceBaselines(ctx context.Context, peer ring.NodeID, q *tally.Query, all []tally.Advance) error
	// SaveBaselines makes them outlast a restart.
	SaveBaselines(ctx context.Context) error
	// MayHaveGarbage reports whether a leaf may have anything for tombstone GC, when data that had
	// expired by a Unix second counts.
	MayHaveGarbage(l record.Leaf, expired int64) bool
}

// saveRounds is after how many rounds baselines are saved. A restart reads what arrived since.
const saveRounds = 6

// link is what is known of one range and one peer between their comparisons.
type link struct {
	placement string
	peer      ring.NodeID
	changed   schema.Version // the last change of the range's replicas
	sums      tally.Pair
	verified  bool // by the last sample
	idle      bool // the roots were equal after the last sample: no other is needed until one changes
	waited    uint // samples in a row for which only equal roots could have spared a full session
	purged    purgedSpans
}

// links holds them, by range.
type links struct {
	mu  sync.Mutex // guards all, and the links in it
	all [token.Ranges][]*link
}

// with calls f with the link of a range and a peer. Links from before the range's replicas changed
// are dropped. If the view is from before that itself, what f does is dropped.
func (ls *links) with(v *schema.View, r shared, peer ring.NodeID, f func(*link)) {
	changed := schema.Version{Generation: v.Version.Generation, Number: v.Ring.ChangedAt(r.id)}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	all := ls.all[r.id]
	if len(all) > 0 && all[0].changed != changed {
		was := all[0].changed
		if was.Generation > changed.Generation || was.Generation == changed.Generation && was.Number > changed.Number {
			f(&link{})
			return
		}
		all = nil
	}
	at := slices.IndexFunc(all, func(l *link) bool { return l.peer == peer && l.placement == r.placement })
	if at < 0 {
		at = len(all)
		all = append(all, &link{placement: r.placement, peer: peer, changed: changed})
	}
	ls.all[r.id] = all
	f(all[at])
}

// usesTallies reports whether all members can compare by sums.
func (a *AntiEntropy) usesTallies(v *schema.View) bool {
	return a.env.Tallies != nil && v.Features >= schema.FeatureSustainedIngest
}

// queryOf asks about ranges of one placement. The cut leaves writes most of Config.Settle to reach
// both replicas, and is yet late enough to cover the sample of the round before.
func (a *AntiEntropy) queryOf(v *schema.View, ranges []shared) *tally.Query {
	cut := a.env.Clock.Physical().Add(-a.cfg.Settle * 3 / 4)
	q := &tally.Query{Generation: v.Version.Generation, Placement: ranges[0].placement, Cut: max(cut.Unix(), 0)}
	for _, r := range ranges {
		q.Ranges = append(q.Ranges, tally.Range{ID: r.id, Changed: v.Ring.ChangedAt(r.id)})
	}
	return q
}

// sample reads the sums of a query's ranges, here and at a peer.
func (a *AntiEntropy) sample(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Sample, error) {
	began := time.Now()
	own, err := a.readings(ctx, peer, q)
	if err != nil {
		return nil, err
	}
	body, err := a.call(ctx, peer, message.Tallies, message.EncodeTalliesRequest(q))
	if err != nil {
		return nil, err
	}
	theirs, err := message.DecodeReadings(body)
	if err != nil || len(theirs) != len(own) {
		return nil, fmt.Errorf("%w: %d readings of %d ranges", message.ErrMessage, len(theirs), len(own))
	}
	samples := make([]tally.Sample, len(own))
	for i := range samples {
		samples[i] = tally.Sample{Began: began, Cut: q.Cut, Own: own[i], Peer: theirs[i]}
	}
	return samples, nil
}

// readings are this node's. Those of ranges that it cannot compare with the peer are not valid.
func (a *AntiEntropy) readings(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Reading, error) {
	if a.env.Tallies == nil {
		return make([]tally.Reading, len(q.Ranges)), nil
	}
	readings, err := a.env.Tallies.ReadTallies(ctx, peer, q)
	if err != nil {
		return nil, err
	}
	v := a.env.Replica.View()
	if v == nil || v.Version.Generation != q.Generation {
		return make([]tally.Reading, len(q.Ranges)), nil
	}
	placement, known := v.Ring.PlacementNamed(q.Placement)
	for i, r := range q.Ranges {
		t := overlap.Range{Placement: placement, ID: r.ID}
		both := known && overlap.Both(v, t, a.env.Self, peer)
		if !both || v.Ring.ChangedAt(r.ID) != r.Changed || a.awaits(v, shared{q.Placement, r.ID}) || a.withholds(v, t, peer) {
			readings[i] = tally.Reading{}
		}
	}
	return readings, nil
}

func (a *AntiEntropy) serveTallies(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
	q, err := message.DecodeTalliesRequest(body)
	if err != nil {
		return nil, err
	}
	if len(q.Ranges) > token.Ranges {
		return nil, fmt.Errorf("%w: it names %d ranges", message.ErrMessage, len(q.Ranges))
	}
	readings, err := a.readings(ctx, from, &q)
	if err != nil {
		return nil, err
	}
	return message.EncodeReadings(readings), nil
}

// compareRanges compares ranges with a peer without reading a row: by their roots, and by their sums
// where the roots have not settled. The ranges of a placement follow each other.
func (a *AntiEntropy) compareRanges(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) (alike []message.Likeness, err error) {
	if !a.usesTallies(v) {
		return a.compareRoots(ctx, v, peer, ranges)
	}
	for len(ranges) > 0 {
		end := slices.IndexFunc(ranges, func(r shared) bool { return r.placement != ranges[0].placement })
		if end < 0 {
			end = len(ranges)
		}
		some, err := a.comparePlacement(ctx, v, peer, ranges[:end])
		if err != nil {
			return nil, err
		}
		alike, ranges = append(alike, some...), ranges[end:]
	}
	return alike, nil
}

// comparePlacement is compareRanges for one placement. The sums are read before the roots, so that
// equal roots cover all that the sums have counted.
func (a *AntiEntropy) comparePlacement(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) ([]message.Likeness, error) {
	active, err := a.active(ctx, v, peer, ranges)
	if err != nil {
		return nil, err
	}
	var q *tally.Query
	var samples []tally.Sample
	if len(active) > 0 {
		q = a.queryOf(v, active)
		if samples, err = a.sample(ctx, peer, q); err != nil {
			return nil, err
		}
		if err := a.inherit(ctx, v, peer); err != nil {
			return nil, err
		}
	}
	alike, err := a.compareRoots(ctx, v, peer, ranges)
	if err != nil {
		return nil, err
	}
	var advances []tally.Advance
	next := 0 // in active
	for i, r := range ranges {
		if next == len(active) || active[next] != r {
			a.links.with(v, r, peer, func(l *link) { l.idle = l.idle && alike[i] == message.Alike })
			continue
		}
		s := &samples[next]
		var point tally.Point
		a.links.with(v, r, peer, func(l *link) {
			alike[i], point = l.judge(s, alike[i])
			if l.wantsHashes() {
				a.hashing.endRests[r.id].Store(true)
			}
		})
		if point.Mark != 0 {
			a.creditSums(v, r, peer, point, alike[i])
			advances = append(advances, tally.Advance{Range: q.Ranges[next], Epoch: s.Own.Epoch, Mark: point.Mark})
		}
		next++
	}
	return alike, a.env.Tallies.AdvanceBaselines(ctx, peer, q, advances)
}

// active lists the ranges whose sums are worth a request. An idle cluster exchanges only roots.
func (a *AntiEntropy) active(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) (active []shared, err error) {
	for _, r := range ranges {
		root, err := a.root(ctx, v, r)
		if err != nil {
			return nil, err
		}
		a.links.with(v, r, peer, func(l *link) {
			if !l.idle || !root.settled {
				active = append(active, r)
			}
		})
	}
	return active, nil
}

// creditSums enters into the ledger what the sums have verified. Equal roots are there already.
func (a *AntiEntropy) creditSums(v *schema.View, r shared, peer ring.NodeID, point tally.Point, roots message.Likeness) {
	if placement, ok := v.Ring.PlacementNamed(r.placement); ok && roots != message.Alike {
		a.metrics.tallied.Inc()
		a.ledger.Credit(v, overlap.Range{Placement: placement, ID: r.id}, peer, point.Began)
	}
}

// judge combines a sample with how the roots compared after it. It returns what the schedule is to
// make of the range, and the point up to which it is verified, if any. Hashes of what is stored
// overrule sums of what was applied.
func (l *link) judge(s *tally.Sample, roots message.Likeness) (message.Likeness, tally.Point) {
	waited := l.waited
	l.verified, l.idle, l.waited = false, false, 0
	switch {
	case !s.Valid():
	case roots == message.Alike:
		l.sums.Rebase(s)
		l.verified, l.idle, l.purged = true, true, nil
		return roots, s.Point()
	case roots == message.Unsettled:
		verdict, point := l.sums.Observe(s)
		l.verified = verdict == tally.Verified
		if verdict != tally.Diverged {
			return roots, point
		}
		if s.HasBaselines() {
			return message.Different, point
		}
		l.waited = waited + 1 // a session would read all, and the range may yet settle
	}
	return roots, tally.Point{}
}

// wantsHashes reports whether the rests of the range's leaves are to end. A range that waits for
// its roots cannot settle while a leaf rests, and tombstone GC on all nodes waits with it. The
// intervals double, so that a leaf that is written again and again is read only a few times.
func (l *link) wantsHashes() bool { return bits.OnesCount(l.waited) == 1 }

// saveBaselines is a job of Run.
func (a *AntiEntropy) saveBaselines(ctx context.Context) (idle time.Duration, err error) {
	return saveRounds * a.cfg.Round, a.env.Tallies.SaveBaselines(ctx)
}
