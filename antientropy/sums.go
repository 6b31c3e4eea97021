package antientropy

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/overlap"
	"github.com/dunlindb/dunlin/antientropy/internal/verify"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Sums is what the replica knows of the rows that it has applied: *replica.Sums.
type Sums interface {
	// Read returns a reading of each range of a query, for a peer.
	Read(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Reading, error)
	// AdvanceBaselines records that this replica has all that arrived at a peer before some marks.
	AdvanceBaselines(ctx context.Context, peer ring.NodeID, q *tally.Query, all []tally.Advance) error
	// SaveBaselines makes them outlast a restart.
	SaveBaselines(ctx context.Context) error
}

// saveRounds is after how many rounds baselines are saved. A restart reads what arrived since.
const saveRounds = 6

// links holds what is known of each range and peer between their comparisons.
type links struct {
	mu  sync.Mutex // guards all, and the links in it
	all [token.Ranges][]*link
}

type link struct {
	verify.Link
	placement string
	peer      ring.NodeID
	changed   schema.Version // the last change of the range's replicas
}

// lock returns the link of a range and a peer, which the caller may use until it calls unlock.
//
// A link describes one set of replicas, so a change of the range's replicas drops the range's links.
// A caller whose view is older than that change gets a blank link that is not kept.
func (ls *links) lock(v *schema.View, r shared, peer ring.NodeID) *verify.Link {
	changed := schema.Version{Generation: v.Version.Generation, Number: v.Ring.ChangedAt(r.id)}
	ls.mu.Lock()
	all := ls.all[r.id]
	if len(all) > 0 && all[0].changed != changed {
		was := all[0].changed
		if was.Generation > changed.Generation || was.Generation == changed.Generation && was.Number > changed.Number {
			return &verify.Link{}
		}
		all = nil
	}
	at := slices.IndexFunc(all, func(l *link) bool { return l.peer == peer && l.placement == r.placement })
	if at < 0 {
		at = len(all)
		all = append(all, &link{placement: r.placement, peer: peer, changed: changed})
	}
	ls.all[r.id] = all
	return &all[at].Link
}

func (ls *links) unlock() { ls.mu.Unlock() }

// queryOf asks about ranges of one placement. The cut leaves writes most of Config.Settle to reach
// both replicas, and is yet late enough to cover the sample of the round before.
func (a *AntiEntropy) queryOf(v *schema.View, ranges []shared) *tally.Query {
	cut := a.env.Clock.Accepting().Time().Add(-a.cfg.Settle * 3 / 4)
	q := &tally.Query{Generation: v.Version.Generation, Placement: ranges[0].placement, Cut: max(cut.Unix(), 0)}
	for _, r := range ranges {
		q.Ranges = append(q.Ranges, rangeAt(v, r.id))
	}
	return q
}

func rangeAt(v *schema.View, id token.RangeID) tally.Range {
	return tally.Range{ID: id, Changed: v.Ring.ChangedAt(id)}
}

// sample reads the sums of a query's ranges, here and at a peer.
func (a *AntiEntropy) sample(ctx context.Context, peer ring.NodeID, q *tally.Query) (map[token.RangeID]*tally.Sample, error) {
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
	samples := make(map[token.RangeID]*tally.Sample, len(own))
	for i, r := range q.Ranges {
		samples[r.ID] = &tally.Sample{Began: began, Cut: q.Cut, Own: own[i], Peer: theirs[i]}
	}
	return samples, nil
}

// readings are this node's. Those of ranges that it cannot compare with the peer are not valid.
func (a *AntiEntropy) readings(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Reading, error) {
	readings, err := a.env.Sums.Read(ctx, peer, q)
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
		if !both || v.Ring.ChangedAt(r.ID) != r.Changed || a.Incoming.awaits(v, shared{q.Placement, r.ID}) || a.withholds(v, t, peer) {
			readings[i] = tally.Reading{}
		}
	}
	return readings, nil
}

func (a *AntiEntropy) serveSums(ctx context.Context, from ring.NodeID, body []byte) ([]byte, error) {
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
func (a *AntiEntropy) compareRanges(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) (outcomes []verify.Outcome, err error) {
	for len(ranges) > 0 {
		end := slices.IndexFunc(ranges, func(r shared) bool { return r.placement != ranges[0].placement })
		if end < 0 {
			end = len(ranges)
		}
		some, err := a.comparePlacement(ctx, v, peer, ranges[:end])
		if err != nil {
			return nil, err
		}
		outcomes, ranges = append(outcomes, some...), ranges[end:]
	}
	return outcomes, nil
}

// comparePlacement is compareRanges for one placement: a round of package verify for each range.
// The sums must be read before the roots, as verify.Link.Compare explains.
func (a *AntiEntropy) comparePlacement(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) ([]verify.Outcome, error) {
	active, err := a.active(ctx, v, peer, ranges)
	if err != nil {
		return nil, err
	}
	var q *tally.Query
	var samples map[token.RangeID]*tally.Sample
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
	outcomes := make([]verify.Outcome, len(ranges))
	var advances []tally.Advance
	for i, r := range ranges {
		root, err := a.summaries.root(ctx, v, r)
		if err != nil {
			return nil, err
		}
		sample := samples[r.id]
		link := a.links.lock(v, r, peer)
		outcome := link.Compare(sample, alike[i], root.settled)
		a.links.unlock()

		outcomes[i] = outcome
		if outcome.EndCooldowns {
			a.hasher.endCooldowns[r.id].Store(true)
		}
		if !outcome.BySums.IsZero() {
			a.creditSums(v, r, peer, outcome.BySums)
		}
		if outcome.Baseline != 0 {
			advances = append(advances, tally.Advance{Range: rangeAt(v, r.id), Epoch: sample.Own.Epoch, Mark: outcome.Baseline})
		}
	}
	return outcomes, a.env.Sums.AdvanceBaselines(ctx, peer, q, advances)
}

// active lists the ranges of one placement that need a sample.
func (a *AntiEntropy) active(ctx context.Context, v *schema.View, peer ring.NodeID, ranges []shared) (active []shared, err error) {
	wanted := a.env.WantedBaselines(peer, ranges[0].placement)
	for _, r := range ranges {
		root, err := a.summaries.root(ctx, v, r)
		if err != nil {
			return nil, err
		}
		link := a.links.lock(v, r, peer)
		if link.NeedsSample(root.settled) || wanted.Has(r.id) {
			active = append(active, r)
		}
		a.links.unlock()
	}
	return active, nil
}

// creditSums enters into the ledger that the sums have verified a range up to a time.
func (a *AntiEntropy) creditSums(v *schema.View, r shared, peer ring.NodeID, upTo time.Time) {
	if placement, ok := v.Ring.PlacementNamed(r.placement); ok {
		a.metrics.tallied.Inc()
		a.ledger.Credit(v, overlap.Range{Placement: placement, ID: r.id}, peer, upTo)
	}
}

// saveBaselines is a job of Run.
func (a *AntiEntropy) saveBaselines(ctx context.Context) (idle time.Duration, err error) {
	return saveRounds * a.cfg.Round, a.env.Sums.SaveBaselines(ctx)
}
