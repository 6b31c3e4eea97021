package node

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Hints is what is kept for other nodes here, by target.
func (h *Healing) Hints() admin.Hints {
	if h.hints == nil {
		return admin.Hints{}
	}
	all := admin.Hints{Enabled: true, Targets: []admin.HintTarget{}}
	for _, t := range h.hints.Status() {
		all.Targets = append(all.Targets, admin.HintTarget{
			Node: t.Target.String(), Alive: t.Target == h.self || h.alive(t.Target), Plain: hintQueue(t.Plain), Counted: hintQueue(t.Counted),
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

// Repair is what anti-entropy has done and has before it.
func (h *Healing) Repair() admin.Repair {
	if h.antientropy == nil {
		return admin.Repair{Quarantined: h.quarantined(), Scrub: h.scrubStatus()}
	}
	s := h.antientropy.Status()
	r := admin.Repair{
		Quarantined: h.quarantined(), Scrub: h.scrubStatus(), Enabled: true, Round: s.Round, Verified: s.Verified, Ranges: s.Ranges, RemainingSeconds: s.Remaining.Seconds(),
	}
	r.Requested = requestedRepair(h.view(), s.Requested)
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

func (h *Healing) scrubStatus() admin.Scrub {
	s := h.scrub.Status()
	out := admin.Scrub{Started: s.Started, BytesRead: s.Read, BytesTotal: s.Total, DamagedLeaves: s.Damaged}
	if !s.Passed.IsZero() {
		out.Passed = &s.Passed
	}
	return out
}

// quarantined lists the ranges of which something is missing or cannot be read, each with
// the gap that is lost, or else furthest from being whole.
func (h *Healing) quarantined() []admin.Quarantined {
	phases := map[storage.Stage]string{storage.Dropped: "filling", storage.Doubted: "checking", storage.Undecodable: "kept"}
	byRange := map[token.RangeID]admin.Quarantined{}
	for _, g := range h.replica.Quarantine.All() {
		phase := cmp.Or(phases[g.Stage], "waiting")
		if h.antientropy != nil && h.antientropy.Lost(g) {
			phase = admin.PhaseLost
		}
		for _, id := range g.Ranges {
			if byRange[id].Phase != admin.PhaseLost {
				byRange[id] = admin.Quarantined{Range: int(id), Since: g.Since, Phase: phase, Reason: g.Reason}
			}
		}
	}
	return slices.SortedFunc(maps.Values(byRange), func(a, b admin.Quarantined) int { return cmp.Compare(a.Range, b.Range) })
}

func (h *Healing) hintQueues() (all []system.Hints) {
	if h.hints == nil {
		return nil
	}
	for _, t := range h.hints.Status() {
		for counted, q := range map[bool]hinted.QueueStatus{false: t.Plain, true: t.Counted} {
			if q.Hints > 0 {
				all = append(all, system.Hints{
					Target: t.Target, Counted: counted, Hints: q.Hints, Rows: q.Rows, Bytes: q.Bytes,
					Oldest: q.Oldest, Replaying: q.Replaying, LastError: q.LastError,
				})
			}
		}
	}
	return all
}

func (h *Healing) tableRepairs() (all []system.Repair) {
	if h.antientropy == nil {
		return nil
	}
	for _, t := range h.antientropy.Status().Tables {
		all = append(all, system.Repair{
			Keyspace: t.Keyspace, Table: t.Table, OldestUnverified: t.OldestUnverified, NeverVerified: t.Never,
			CleanLeaves: t.Clean, DirtyLeaves: t.Dirty, RowsRepaired: int64(t.Rows), BytesRepaired: int64(t.Bytes),
		})
	}
	return all
}
