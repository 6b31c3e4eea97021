package node

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node/custody"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/replica/scrub"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// openHealing builds what makes replicas equal again, one way or the other.
func (n *Node) openHealing() error {
	store := n.engine.Hints()
	if err := errors.Join(n.openHints(store), n.openBatchLog(store)); err != nil {
		return err
	}
	n.custody = custody.New(custody.Env{
		Self: n.Self(), View: n.catalog.View, Hints: n.hints, Batches: n.batches, Store: n.engine.Hints,
		BeforePending: n.replica.BeforePending, Alive: n.peers.Alive,
	})
	return errors.Join(n.openAntiEntropy(), n.openScrub(), n.openSurvey())
}

// openAntiEntropy builds what makes replicas equal in the background.
func (n *Node) openAntiEntropy() error {
	if !n.cfg.AntiEntropy.Enabled {
		return nil
	}
	env := antientropy.Env{
		Self: n.catalog.Self(), Replica: n.replica, Marks: n.replica, Purger: n.replica, Gaps: n.replica, Past: n.replica, Tallies: n.replica,
		WantedBaselines: n.replica.WantedBaselines,
		ReceivePacks:    func(v *schema.View) (antientropy.Reception, error) { return n.replica.ReceivePacks(v) },
		Engine:          n.engine, Clock: n.clock,
		Call: n.transport.ControlTo, Alive: n.peers.Alive, OnCorrupt: n.replica.Quarantine,
		Pace: n.pace, Hints: n.custody, Abstains: n.replica.Abstains, LostLog: n.replica.LostLog, RecordLoss: n.recordLostRows,
		Logger: n.log, Registerer: n.env.Registry,
	}
	var err error
	n.antientropy, err = antientropy.New(n.cfg.antientropy(), env)
	return err
}

// openScrub builds what reads everything again, slowly.
func (n *Node) openScrub() (err error) {
	n.scrub, err = scrub.New(n.cfg.scrub(), scrub.Env{
		Engine: n.engine, Report: n.replica.Quarantine, Bytes: n.rowBytes, Registerer: n.env.Registry,
	})
	return err
}

// openSurvey builds what asks all members about streams.
func (n *Node) openSurvey() (err error) {
	n.survey, err = survey.New(survey.Env{
		Panics: n.panics,
		Self:   n.catalog.Self(), View: n.catalog.View, Store: n.replica, Names: n.replica, Wipe: n.engine.Wipe, Horizon: n.Horizon, Blocked: n.purgeBlocked, Ask: n.transport.ControlTo,
		WindowSizes: n.engine.WindowSizes, Disk: n.disk, Synopses: n.engine.BackfillSynopses, Undelivered: n.custody.UndeliveredUntil,
		Events: n.replica,
		Timestamps: &survey.Timestamps{
			Clock:   func() hlc.Timestamp { return n.coordinator.Clock() }, // which is built later
			MaxSkew: n.cfg.Clock.MaxSkew,
			Newest: func(ctx context.Context, q storage.NewestRequest) (storage.NewestWrite, error) {
				return q.Run(ctx, n.engine)
			},
		},
		Alone: &survey.Alone{DropHidden: n.replica.DropHidden, Lag: n.cfg.AntiEntropy.PurgeLag, Now: n.clock.Physical},
	})
	return err
}

// purgeBlocked lists whom the horizon waits for.
func (n *Node) purgeBlocked() (all []survey.Waiting) {
	if n.antientropy == nil {
		return []survey.Waiting{{Node: n.Self(), Why: "has anti-entropy turned off, so tombstones are never removed"}}
	}
	for _, b := range n.antientropy.Status().Purge.Blockers {
		all = append(all, survey.Waiting{Node: b.Node, Why: b.Why})
	}
	if why := n.fitness.ExplainDelay(); why != "" {
		all = append(all, survey.Waiting{Node: n.Self(), Why: why})
	}
	return all
}

// HeaviestStreams lists streams that are written most, or of which most is stored, first.
func (n *Node) HeaviestStreams(ctx context.Context, written bool, most int) ([]apitypes.HeavyStream, error) {
	t, err := rows.Table(n.View(), schema.EventsTable)
	if err != nil {
		return nil, err
	}
	found, err := n.survey.Heaviest(ctx, survey.Heavy{Table: t.ID, Written: written, Most: most})
	all := make([]apitypes.HeavyStream, len(found))
	for i, w := range found {
		all[i] = apitypes.HeavyStream{Name: string(w.Partition), Events: w.Rows, Bytes: w.Bytes}
	}
	return all, err
}

// openHints finds what is kept for replicas that missed writes.
func (n *Node) openHints(store *storage.Hints) (err error) {
	if !n.cfg.Hints.Enabled {
		return nil
	}
	n.hints, err = hinted.New(n.cfg.hints(), hinted.Env{
		Hints: store, Self: n.catalog.Self(), View: n.catalog.View, Alive: n.peers.Alive,
		Apply: func(to ring.NodeID, g *wire.Group, deadline time.Time, sink wire.Sink, tag uint32) {
			n.transport.Apply(to, g, deadline, sink, tag)
		},
		AppendAgain: func(ctx context.Context, groups []wire.Group) error { return n.coordinator.AppendAgain(ctx, groups) },
		OnDrop:      n.dropped, Physical: n.wall.Now, Logger: n.log, Registerer: n.diskRegisterer(),
	})
	return err
}

// onlyMembers refuses a call of anybody else.
func onlyMembers(v *schema.View, from wire.Hello) error {
	if _, member := v.Ring.Index(from.Node); !member || from.Cluster != v.Cluster {
		return wire.Refuse("refused", "node %s is not a member of this cluster", from.Node)
	}
	return nil
}

// compare answers a member's anti-entropy; nobody else is shown rows.
func (n *Node) compare(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	v := n.View()
	if v == nil || n.antientropy == nil {
		return nil, wire.Refuse("off", "anti-entropy is turned off on this node")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	return n.antientropy.Handle(ctx, from.Node, kind, body)
}

// changes answers a member that follows a table.
func (n *Node) changes(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
	v := n.View()
	if v == nil {
		return nil, wire.Refuse("off", "this node has not joined a cluster yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	var q wire.ChangesRequest
	if err := wire.DecodeChangesRequest(body, &q); err != nil {
		return nil, err
	}
	a := n.replica.Changes(ctx, from.Node, &q)
	return wire.AppendChangesAnswer(make([]byte, 0, len(a.Rows)+128), &a), nil
}

// isAntiEntropy reports whether a control call is anti-entropy's.
func isAntiEntropy(kind string) bool { return strings.HasPrefix(kind, "antientropy.") }

// returnsEvery is how often peers are looked at for whether they are back.
const returnsEvery = time.Second

// returns notices peers that are back, whose ranges are compared at once.
type returns struct {
	n     *Node
	alive map[ring.NodeID]bool
}

func newReturns(n *Node) *returns { return &returns{n: n, alive: map[ring.NodeID]bool{}} }

// step is a job.
func (r *returns) step(context.Context) (idle bool, err error) {
	v := r.n.View()
	if v == nil {
		return true, nil
	}
	me, member := v.Ring.Index(r.n.Self())
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		id := m.ID
		if id == r.n.Self() {
			continue
		}
		alive := r.n.peers.Alive(id)
		if alive && !r.alive[id] {
			r.n.welcome(id, m.State == ring.Joining || member && v.Ring.Member(me).State == ring.Joining)
		}
		r.alive[id] = alive
	}
	return true, nil
}

// welcome makes a peer that is back equal. Where one of the two only joins, the change
// says what is urgent, and the rest would keep it waiting.
func (n *Node) welcome(id ring.NodeID, joining bool) {
	if n.hints != nil {
		n.hints.Wake()
	}
	if n.antientropy != nil && !joining {
		n.antientropy.Urge(antientropy.Scope{Peer: id, Hinted: n.hints != nil})
	}
}

// dropped hears of writes that no hint carries to a replica: its ranges are
// repaired urgently, once the hints that were kept have arrived. No ranges means all.
func (n *Node) dropped(target ring.NodeID, ranges []token.RangeID, _ []uint32) {
	if n.antientropy != nil {
		n.antientropy.Urge(antientropy.Scope{Peer: target, Ranges: ranges, Hinted: true})
	}
}

// Hints is what is kept for other nodes here, by target.
func (n *Node) Hints() admin.Hints {
	if n.hints == nil {
		return admin.Hints{}
	}
	all := admin.Hints{Enabled: true, Targets: []admin.HintTarget{}}
	for _, t := range n.hints.Status() {
		all.Targets = append(all.Targets, admin.HintTarget{
			Node: t.Target.String(), Alive: t.Target == n.Self() || n.peers.Alive(t.Target), Plain: hintQueue(t.Plain), Counted: hintQueue(t.Counted),
		})
	}
	return all
}

func hintQueue(q hinted.QueueStatus) admin.HintQueue {
	out := admin.HintQueue{
		Hints: q.Hints, Rows: q.Rows, Bytes: q.Bytes, Replaying: q.Replaying, Replayed: q.Replayed,
		BytesPerSecond: q.Rate, RemainingSeconds: q.Remaining.Seconds(), DamagedHints: q.Damaged, LastError: q.LastError,
	}
	if !q.Oldest.IsZero() {
		out.Oldest = &q.Oldest
	}
	return out
}

// ReplayHints makes replay look at once whether targets are alive.
func (n *Node) ReplayHints() error {
	if n.hints == nil {
		return errors.New("hints are turned off: set hints.enabled to true")
	}
	n.hints.Wake()
	return nil
}

// Repair is what anti-entropy has done and has before it.
func (n *Node) Repair() admin.Repair {
	if n.antientropy == nil {
		return admin.Repair{Quarantined: n.quarantined(), Scrub: n.scrubbed()}
	}
	s := n.antientropy.Status()
	r := admin.Repair{
		Quarantined: n.quarantined(), Scrub: n.scrubbed(), Enabled: true, Round: s.Round, Verified: s.Verified, Ranges: s.Ranges, RemainingSeconds: s.Remaining.Seconds(),
	}
	r.Requested = requestedRepair(n.View(), s.Requested)
	if !s.Started.IsZero() {
		r.Started = &s.Started
	}
	if p := s.Purge; !p.Fence.IsZero() {
		r.Purge.Fence = &p.Fence
	}
	if p := s.Purge; !p.Horizon.IsZero() {
		r.Purge.Horizon = &p.Horizon
	}
	if !s.Waiting.IsZero() {
		r.Purge.Waiting = &s.Waiting
	}
	for _, b := range s.Purge.Blockers {
		r.Purge.Blocked = append(r.Purge.Blocked, admin.PurgeBlocked{Node: b.Node.String(), Since: b.Since, Reason: b.Why})
	}
	for _, t := range s.Tables {
		r.Tables = append(r.Tables, admin.TableRepair{
			Name: t.Keyspace + "." + t.Table, OldestUnverifiedSeconds: t.OldestUnverified.Seconds(), NeverVerified: t.Never,
			CleanLeaves: t.Clean, DirtyLeaves: t.Dirty, RowsRepaired: t.Rows, BytesRepaired: t.Bytes,
		})
	}
	return r
}

func requestedRepair(v *schema.View, r antientropy.Requested) *admin.RequestedRepair {
	if r.First.IsZero() {
		return nil
	}
	requested := &admin.RequestedRepair{First: r.First, Starting: r.Starting, Peers: []admin.RepairPeer{}}
	for _, p := range r.Peers {
		peer := admin.RepairPeer{Node: p.ID.String(), Alive: p.Alive, RangesLeft: p.Left, Failures: p.Failures, FailedSessions: p.FailedSessions}
		if m, isMember := v.Ring.Index(p.ID); isMember {
			peer.Address = v.Ring.Member(m).Internode
		}
		requested.Peers = append(requested.Peers, peer)
	}
	return requested
}

// Horizon is up to when deletions and expired data of a range may be gone here, in Unix
// seconds; 0: nothing is.
func (n *Node) Horizon(id token.RangeID) int64 {
	if n.antientropy == nil {
		return 0
	}
	return n.antientropy.Horizon(id)
}

func (n *Node) scrubbed() admin.Scrub {
	s := n.scrub.Status()
	out := admin.Scrub{Started: s.Started, BytesRead: s.Read, BytesTotal: s.Total, DamagedLeaves: s.Damaged}
	if !s.Passed.IsZero() {
		out.Passed = &s.Passed
	}
	return out
}

// RepairNow has anti-entropy compare at once: for one table, or all if it is empty. The error
// may be a *schema.NotFoundError.
func (n *Node) RepairNow(table string) error {
	v := n.View()
	switch {
	case n.antientropy == nil:
		return errors.New("anti-entropy is turned off: set antientropy.enabled to true")
	case v == nil:
		return errors.New("this node has not joined a cluster yet")
	}
	scope := antientropy.Scope{Full: true}
	if table != "" {
		keyspace, name, _ := strings.Cut(table, ".")
		t := v.TableNamed(keyspace, name)
		if t == nil {
			return &schema.NotFoundError{Table: table}
		}
		scope.Table = t.ID
	}
	n.antientropy.Urge(scope)
	return nil
}
