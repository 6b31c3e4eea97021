package purge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Fences is this node's fence: *replica.Fence.
type Fences interface {
	// Raise refuses groups born at or below a timestamp, for good, when it returns.
	Raise(ctx context.Context, to hlc.Timestamp) error
	At() hlc.Timestamp
}

// Hints is what this node keeps for others: *hinted.Handoff.
type Hints interface {
	// Promise returns the largest timestamp up to limit at or below which no counted
	// hint is or will be held. It never goes back.
	Promise(limit hlc.Timestamp) (hlc.Timestamp, error)
	// Oldest is when the oldest group that is kept for a node was born, about.
	Oldest(target ring.NodeID) (born hlc.Timestamp, ok bool)
}

// Rounds are those of comparisons: *ledger.Ledger.
type Rounds interface {
	// EndRound begins the next round if every range was verified with every peer in the
	// present one, but for those that are returned.
	EndRound(v *schema.View) (unread []token.RangeID, over bool)
}

// Clock is this node's clock: *hlc.Clock.
type Clock interface {
	Begin() (hlc.Timestamp, error)
	Physical() time.Time
	// Confirmed is a time that has passed by more clocks than this one; 0: none is known.
	Confirmed() hlc.Timestamp
}

// Env is what a Keeper uses of the node around it. Every field is needed unless
// said otherwise.
type Env struct {
	Self   ring.NodeID
	View   func() *schema.View // what this node serves by; nil before the first
	Fences Fences
	Hints  Hints // nil: none are kept
	Rounds Rounds
	Meta   *storage.Meta
	Clock  Clock
	// Call asks a member's Answer.
	Call func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	// Alive reports whether a member is worth a call; nil: always.
	Alive      func(ring.NodeID) bool
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Keeper keeps the horizon. Step belongs to one goroutine; the rest is safe for concurrent use.
type Keeper struct {
	cfg     Config
	env     Env
	metrics *metrics
	began   time.Time
	// restarted: this start has found a fence, and has not completed a round yet. It belongs to Step.
	restarted bool

	mu       sync.Mutex // guards the fields below
	view     *schema.View
	changed  hlc.Timestamp // when its layout was met
	members  map[ring.NodeID]*member
	hints    hlc.Timestamp // this node keeps none that counts from up to then, and never will
	progress progress
	unread   []token.RangeID // of which progress.equal says nothing
	except   []token.RangeID // for which progress.found is no horizon
	horizons *horizons
	newest   int64 // of them
}

// member is what another node has said of itself.
type member struct {
	message.PurgeState
	heard time.Time // when it last answered; at first when it was first wanted
	back  time.Time // since when it has answered without falling silent
	told  bool      // that it blocks purging
}

// New makes a Keeper.
func New(cfg Config, env Env) (*Keeper, error) {
	h, err := loadHorizons(env.Meta)
	if err != nil {
		return nil, err
	}
	return &Keeper{
		cfg: cfg, env: env, metrics: newMetrics(env.Registerer), began: env.Clock.Physical(),
		members: map[ring.NodeID]*member{}, horizons: h, newest: slices.Max(h[:]), restarted: env.Fences.At() > 0,
	}, nil
}

// Horizon is up to when deletions and expired data of a range may be dropped, in Unix
// seconds. 0: none may.
func (k *Keeper) Horizon(id token.RangeID) int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.horizons[id]
}

// Expired is up to when values of cells have expired for all nodes, in Unix seconds.
func (k *Keeper) Expired() int64 {
	return max(1, k.env.Clock.Confirmed().Seconds()-int64(k.cfg.Lag/time.Second))
}

// ExpiredBefore is up to when values must have expired to be looked for.
func (k *Keeper) ExpiredBefore() int64 { return k.Expired() - int64(k.cfg.Pace/time.Second) }

// Step exchanges with all members, and goes as far as their answers allow. There is nothing
// left to do then.
func (k *Keeper) Step(ctx context.Context) (idle bool, err error) {
	v := k.env.View()
	if v == nil {
		return true, nil
	}
	if err := k.keepNoOlderHints(); err != nil {
		return true, err
	}
	k.ask(ctx, k.meet(v))
	if err := k.raiseFence(ctx); err != nil {
		return true, err
	}
	k.endRound(v)
	err = k.raiseHorizon()
	k.tell()
	return true, err
}

// layout is the version that last changed who holds what.
func layout(v *schema.View) schema.Version {
	return schema.Version{Generation: v.Version.Generation, Number: v.Ring.MaxChangedAt()}
}

// meet takes up a view, and lists the other members. After a change of the layout, nothing
// that was said of other replicas counts.
func (k *Keeper) meet(v *schema.View) (others []ring.NodeID) {
	now := k.env.Clock.Physical()
	k.mu.Lock()
	defer k.mu.Unlock()
	if v.Newer(k.view) {
		if k.view == nil || layout(v) != layout(k.view) {
			k.changed = hlc.FromTime(now)
			k.progress = progress{round: k.progress.round}
			for _, m := range k.members {
				m.Equal = 0
			}
		}
		next := map[ring.NodeID]*member{}
		for _, id := range members.Of(v.Ring) {
			next[id] = cmp.Or(k.members[id], &member{heard: now, back: now})
		}
		delete(next, k.env.Self)
		k.view, k.members = v, next
	}
	return slices.AppendSeq(others, maps.Keys(k.members))
}

// keepNoOlderHints promises that no hint that counts will be from before Lag.
func (k *Keeper) keepNoOlderHints() (err error) {
	to := k.env.Clock.Confirmed() - hlc.Timestamp(k.cfg.Lag.Microseconds())
	if to <= 0 {
		return nil
	}
	if k.env.Hints != nil {
		if to, err = k.env.Hints.Promise(to); err != nil {
			return fmt.Errorf("purge: keep no older hints: %w", err)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.hints = max(k.hints, to)
	return nil
}

// ask exchanges states with the members that are alive. A member that does not respond keeps its
// last state, and so holds the horizon back.
func (k *Keeper) ask(ctx context.Context, ids []ring.NodeID) {
	ids = slices.DeleteFunc(ids, func(id ring.NodeID) bool { return k.env.Alive != nil && !k.env.Alive(id) })
	members.Ask(ctx, members.Poll{}, ids, func(ctx context.Context, id ring.NodeID) (state message.PurgeState, err error) {
		own := k.state(id)
		body, err := k.env.Call(ctx, id, message.Purge, own.Encode())
		if err == nil {
			state, err = message.DecodePurgeState(body)
		}
		if err != nil {
			k.env.Logger.Debug("tombstone GC: a member does not respond", "node", id, "error", err)
			return state, err
		}
		k.hear(id, state) // at once: beside a member that hangs, this one would seem silent too
		return state, nil
	})
}

// Answer hears what a member says of itself, and answers it.
func (k *Keeper) Answer(from ring.NodeID, m message.PurgeState) message.PurgeState {
	k.hear(from, m)
	return k.state(from)
}

// state is what this node says of itself to another.
func (k *Keeper) state(to ring.NodeID) message.PurgeState {
	kept, some := hlc.Timestamp(0), false
	if k.env.Hints != nil {
		kept, some = k.env.Hints.Oldest(to)
	}
	fence := k.env.Fences.At()
	k.mu.Lock()
	defer k.mu.Unlock()
	m := message.PurgeState{Hints: k.hints, Fence: fence, Equal: k.progress.equal, Unread: k.unread, Silent: k.longestSilent()}
	if some {
		m.Hints = max(0, min(m.Hints, kept-1)) // its fence would refuse them
	}
	if k.view != nil {
		m.Layout = layout(k.view)
	}
	return m
}

// hear takes up what a member has said of itself.
func (k *Keeper) hear(from ring.NodeID, s message.PurgeState) {
	now := k.env.Clock.Physical()
	k.mu.Lock()
	defer k.mu.Unlock()
	m := k.members[from]
	if m == nil {
		return
	}
	if s.Layout != layout(k.view) || s.Equal < m.Equal { // after a restart it has to find out again
		s.Equal, s.Unread = m.Equal, m.Unread
	}
	s.Fence = max(s.Fence, m.Fence)
	if k.isSilent(from) {
		m.back = now
	}
	m.PurgeState, m.heard = s, now
}

// least is the smallest of what this node and all others say. k.mu is held.
func (k *Keeper) least() (hints, fence, equal hlc.Timestamp) {
	hints = k.hints
	fence = k.env.Fences.At()
	equal = k.progress.equal
	for _, m := range k.members {
		hints, fence, equal = min(hints, m.Hints), min(fence, m.Fence), min(equal, m.Equal)
	}
	return hints, fence, equal
}

// raiseFence refuses what no hint has any more. A member that was never heard of may keep any.
//
// After a restart the fence waits for a round. The node may have lost tombstones that arrived since its
// fence last rose, while a peer's completed round says that it has them. Its next fence could then put a
// horizon into effect above those tombstones.
func (k *Keeper) raiseFence(ctx context.Context) error {
	if k.restarted {
		return nil
	}
	k.mu.Lock()
	to, _, _ := k.least()
	k.mu.Unlock()
	if to <= k.env.Fences.At() {
		return nil
	}
	return k.env.Fences.Raise(ctx, to)
}

// endRound notes that the present round is over, if it is. The next one begins behind the
// fence that there is already.
func (k *Keeper) endRound(v *schema.View) {
	fence := k.env.Fences.At()
	unread, over := k.env.Rounds.EndRound(v)
	k.mu.Lock()
	defer k.mu.Unlock()
	if over && k.view == v {
		k.progress.compared(fence)
		k.unread = unread
		k.restarted = false
	}
}

// raiseHorizon goes by the next horizon if it holds, or finds one.
func (k *Keeper) raiseHorizon() error {
	now, err := k.env.Clock.Begin()
	if errors.Is(err, hlc.ErrCeiling) {
		return nil // the ceiling is being raised, and the next step tries again
	}
	if err != nil {
		return fmt.Errorf("purge: find the next horizon: %w", err)
	}
	k.mu.Lock()
	_, fence, equal := k.least()
	found, ok := k.progress.reach(fence)
	newest, before, except := k.newest, k.horizons, k.except
	if ok {
		newest = found.Seconds() - 1 // a deletion of the same second may have been born after it
	}
	if k.progress.found == 0 && equal.Seconds()-1 >= newest+int64(k.cfg.Pace/time.Second) {
		k.progress.find(equal, now+hlc.Timestamp(k.cfg.Skew.Microseconds()))
		k.except = slices.Clone(k.unread)
		for _, m := range k.members {
			k.except = append(k.except, m.Unread...)
		}
	}
	k.mu.Unlock()
	if !ok {
		return nil
	}
	next := before.raised(newest, except)
	if err := k.env.Meta.Set(horizonKey, next.encode()); err != nil {
		return fmt.Errorf("purge: persist the horizon: %w", err)
	}
	k.mu.Lock()
	k.horizons, k.newest = next, newest
	k.mu.Unlock()
	k.metrics.horizon.Set(float64(newest))
	return nil
}
