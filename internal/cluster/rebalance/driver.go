package rebalance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Call is the kind of the control call that Handle answers.
const Call = "rebalance.state"

// Catalog decides the steps of changes.
type Catalog interface {
	Advance(ctx context.Context, change uint64, from ring.Phase, fence hlc.Timestamp) error
	Abort(ctx context.Context, change uint64) error
	Confirm(ctx context.Context) error
}

// Env is what a Driver uses of the node around it. Every field is needed unless said otherwise.
type Env struct {
	// Cluster's View is what this node's replica serves by.
	members.Cluster
	Engine  *storage.Engine
	Catalog Catalog
	// FrozenFence returns the write fence, once a change keeps it from rising.
	FrozenFence func(context.Context) (hlc.Timestamp, error)
	// CleanUp removes the rows of the next range that this node does not hold.
	CleanUp func(ctx context.Context, from token.RangeID) (next token.RangeID, removed bool, err error)
	// InQuarantine reports whether something of a range is missing here.
	InQuarantine func(token.RangeID) bool
	// Stored is the size of the stores, from a source that does not wait for the disk. Nil: Engine is asked.
	Stored func() uint64
	// Verified reports whether a range was equal with a peer since its replicas last
	// changed; Moved is how much was pulled here for a change.
	Verified func(v *schema.View, placement string, id token.RangeID, peer ring.NodeID) bool
	Moved    func(change uint64) (rows, bytes uint64)
	// Held counts the hints that this node has to hand over before it leaves.
	Held func() int64
	// Abstains reports whether this replica may have forgotten a Paxos vote in a range; nil: never.
	Abstains func(id token.RangeID) (after time.Time, abstains bool)

	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Driver takes part in changes of the layout: as a node that takes ranges over, and as
// the one that drives.
type Driver struct {
	cfg     Config
	env     Env
	metrics *metrics

	// These belong to Step.
	phase phase
	since time.Time                 // when this phase was first seen
	dead  map[ring.NodeID]time.Time // nodes that join and do not answer, since when
	// confirmed is when the catalog was last asked for a decision that got lost.
	confirmed time.Time
	clean     cleaning
	arrivals  arrivals

	cleaned atomic.Pointer[ring.Ring] // the last ring by which cleanUp has finished

	mu    sync.Mutex // guards the fields below
	plans plans
	began time.Time // when Step has seen this phase first
}

type phase struct {
	change uint64
	name   ring.Phase
}

// transfer is a range of a placement that changes its replicas.
type transfer struct {
	ring.Transfer
	placement int
}

// plans are the transfers of a view.
type plans struct {
	view *schema.View
	all  []transfer
}

// New makes a Driver.
func New(cfg Config, env Env) *Driver {
	return &Driver{cfg: cfg, env: env, metrics: newMetrics(env.Registerer), dead: map[ring.NodeID]time.Time{}}
}

// transfers lists what changes, of placements that have tables.
func (d *Driver) transfers(v *schema.View) []transfer {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.plans.view == v {
		return d.plans.all
	}
	d.plans = plans{view: v}
	for placement := range v.Ring.Placements() {
		if !v.HasTables(placement) {
			continue
		}
		for _, x := range v.Ring.Transfers(placement) {
			d.plans.all = append(d.plans.all, transfer{x, placement})
		}
	}
	return d.plans.all
}

// State is how far a node is with a change.
type State struct {
	schema.Version        // of the catalog that it serves by
	Ranges         int    `json:"ranges"` // that it has to take over, by source
	Done           int    `json:"done"`
	Held           int64  `json:"held"` // hints that it has to hand over before it leaves
	Rows           uint64 `json:"rows"` // pulled in bulk for this change
	Bytes          uint64 `json:"bytes"`
	Stored         uint64 `json:"stored"` // bytes on its disk
	// WaitsFor counts the ranges that are not done by the node they come from; those in
	// quarantine here by this one.
	WaitsFor map[string]int `json:"waits_for,omitempty"`
	// Quarantined counts ranges that come to it or from it and are in quarantine here:
	// nobody is complete by them.
	Quarantined int `json:"quarantined,omitempty"`
	// Nonvoting counts the ranges that it loses and does not vote in. It hands them over once their other
	// replicas have verified them.
	Nonvoting int `json:"nonvoting,omitempty"`
}

// State is this node's.
func (d *Driver) State() State {
	v := d.env.View()
	if v == nil {
		return State{}
	}
	s := State{Version: v.Version, Held: d.env.Held(), WaitsFor: map[string]int{}}
	d.takeOver(v, &s)
	s.Quarantined, s.Nonvoting = d.damaged(v)
	if n := v.ChangeNumber(); n != 0 {
		s.Rows, s.Bytes = d.env.Moved(n)
	}
	s.Stored = d.stored()
	return s
}

// stored is 0 if it is not known. It serves only estimates.
func (d *Driver) stored() uint64 {
	if d.env.Stored != nil {
		return d.env.Stored()
	}
	stats, _ := d.env.Engine.Estimator.Stats(nil)
	return stats.Bytes
}

// damaged counts the ranges in quarantine that come here or go from here, and those that this node
// loses while it does not vote in them.
func (d *Driver) damaged(v *schema.View) (quarantined, nonvoting int) {
	me, ok := v.Ring.Index(d.env.Self)
	if !ok {
		return 0, 0
	}
	all := d.transfers(v)
	for i := range all {
		x := &all[i]
		if d.env.InQuarantine(x.Range) && (slices.Contains(x.Gained, me) || slices.Contains(x.Outgoing(), me)) {
			quarantined++
		}
		if d.env.Abstains == nil || !slices.Contains(x.Lost, me) {
			continue
		}
		if _, abstains := d.env.Abstains(x.Range); abstains {
			nonvoting++
		}
	}
	return quarantined, nonvoting
}

// takeOver counts the ranges, by source, that this node has to take over, and what of them is
// done. What was equal and cannot be read any more is not.
func (d *Driver) takeOver(v *schema.View, s *State) {
	me, ok := v.Ring.Index(d.env.Self)
	if !ok || v.Ring.Change() == nil {
		return
	}
	all := d.transfers(v)
	for i := range all {
		x := &all[i]
		damaged := d.env.InQuarantine(x.Range)
		for _, m := range x.Sources(me) {
			source := v.Ring.Member(m).ID
			switch s.Ranges++; {
			case damaged:
				s.WaitsFor[d.env.Self.String()]++
			case d.env.Verified(v, v.Ring.PlacementName(x.placement), x.Range, source):
				s.Done++
			default:
				s.WaitsFor[source.String()]++
			}
		}
	}
}

// Handle answers another member's call.
func (d *Driver) Handle() ([]byte, error) {
	return json.Marshal(d.State())
}

// ask asks a member how far it is.
func (d *Driver) ask(ctx context.Context, id ring.NodeID) (State, error) {
	switch {
	case id == d.env.Self:
		return d.State(), nil
	case !d.env.Alive(id):
		return State{}, errors.New("it is not alive")
	}
	return members.Decode[State](d.env.Call(ctx, id, Call, nil))
}

// Step takes the change on its way one step on, as far as that is this node's part.
func (d *Driver) Step(ctx context.Context) (idle bool, err error) {
	v := d.env.View()
	if v == nil {
		return true, nil
	}
	c := v.Ring.Change()
	if c == nil {
		d.phase = phase{}
		d.metrics.ranges.Set(0)
		d.metrics.done.Set(0)
		return d.cleanUp(ctx, v)
	}
	if now := (phase{c.ID, c.Phase}); d.phase != now {
		d.phase, d.since, d.confirmed = now, time.Now(), time.Now()
		clear(d.dead)
		d.begin(d.since)
	}
	s := State{WaitsFor: map[string]int{}}
	d.takeOver(v, &s)
	d.metrics.ranges.Set(float64(s.Ranges))
	d.metrics.done.Set(float64(s.Done))
	if !d.drives(v) {
		return true, nil
	}
	return d.drive(ctx, v, c)
}

// drives reports whether this node drives: the live voter with the smallest id that
// stays does, and the next ones if a phase lasts long.
func (d *Driver) drives(v *schema.View) bool {
	me, ok := v.Ring.Index(d.env.Self)
	if !ok {
		return false
	}
	rank := d.rank(v, v.Ring.Member(me))
	return rank >= 0 && time.Since(d.since) >= time.Duration(rank)*takeOverAfter
}

// rank is how many members drive sooner than one; negative: it does not drive.
func (d *Driver) rank(v *schema.View, one *ring.Member) (rank int) {
	if !d.mayDrive(one) {
		return -1
	}
	for i := range v.Ring.Members() {
		if m := v.Ring.Member(uint16(i)); d.mayDrive(m) && bytes.Compare(m.ID[:], one.ID[:]) < 0 {
			rank++
		}
	}
	return rank
}

func (d *Driver) mayDrive(m *ring.Member) bool {
	return m.Voter && m.State == ring.Normal && d.env.AliveOrSelf(m.ID)
}

func (d *Driver) drive(ctx context.Context, v *schema.View, c *ring.Change) (idle bool, err error) {
	if v.Ring.Expects() > 0 && time.Since(d.since) > d.cfg.GiveUp {
		d.env.Logger.Warn("topology change aborted: not all expected nodes asked to join", "missing", v.Ring.Expects(), "for", d.cfg.GiveUp)
		d.metrics.aborts.Inc()
		return true, d.env.Catalog.Abort(ctx, c.ID)
	}
	if gone := d.lost(v, c); gone != nil {
		d.env.Logger.Warn("topology change aborted: a joining node does not respond", "node", *gone, "for", d.cfg.GiveUp, "change", c.Kind)
		d.metrics.aborts.Inc()
		return true, d.env.Catalog.Abort(ctx, c.ID)
	}
	if d.arrivals.expected(v.Ring, time.Now()) {
		return true, nil
	}
	waiting, err := d.waiting(ctx, v, c)
	if err != nil {
		return true, err
	}
	if len(waiting) > 0 {
		return true, d.confirm(ctx)
	}
	var fence hlc.Timestamp
	if c.Phase == ring.Announced {
		if fence, err = d.env.FrozenFence(ctx); err != nil {
			return true, err
		}
	}
	if err := d.env.Catalog.Advance(ctx, c.ID, c.Phase, fence); err != nil {
		return true, fmt.Errorf("rebalance: advance the change %q from phase %s: %w", c.Kind, c.Phase, err)
	}
	// During an adoption the replica shows the new version before the catalog does. The catalog then
	// finds another phase than c's, and reports success without deciding anything.
	if d.env.View() == v {
		return true, nil
	}
	d.metrics.steps.WithLabelValues(string(c.Phase)).Inc()
	d.env.Logger.Info("topology change finished a phase", "done", c.Phase, "change", c.Kind, "id", c.ID, "took", time.Since(d.since).Round(time.Millisecond))
	return false, nil
}

// confirm finds out, ever more seldom while a phase lasts, whether the next one was
// decided and nobody who is left knows: its driver may have died, and a node that
// leaves have gone.
func (d *Driver) confirm(ctx context.Context) error {
	if d.phase.name != ring.Flipped || time.Since(d.confirmed) < max(2*takeOverAfter, d.confirmed.Sub(d.since)) {
		return nil
	}
	d.confirmed = time.Now()
	return d.env.Catalog.Confirm(ctx)
}

// lost is a node that joins and has not answered for too long; nil: there is none, or
// the change cannot be aborted any more.
func (d *Driver) lost(v *schema.View, c *ring.Change) *ring.NodeID {
	if c.Phase == ring.Flipped {
		return nil
	}
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		if m.State != ring.Joining || d.env.Alive(m.ID) {
			delete(d.dead, m.ID)
			continue
		}
		since, known := d.dead[m.ID]
		if !known {
			d.dead[m.ID] = time.Now()
		} else if time.Since(since) > d.cfg.GiveUp {
			return &m.ID
		}
	}
	return nil
}

// Pause is how soon it is looked again whether a change can go on: after a quarter of the
// time that its phase has lasted, so that short ones are short and long ones cost little.
// 0: none is on its way. It belongs to Step's caller.
func (d *Driver) Pause() time.Duration {
	if d.phase == (phase{}) {
		return 0
	}
	return min(max(time.Since(d.since)/4, pauseMin), pauseMax)
}

const (
	pauseMin = 20 * time.Millisecond
	pauseMax = time.Second
)
