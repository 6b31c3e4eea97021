package ring

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// States of members that are not Normal.
const (
	Joining State = "joining" // it holds ranges only next, and has no vote yet
	Leaving State = "leaving" // it holds none next
	Dead    State = "dead"    // leaving, and nobody waits for it
)

// Phase is how far a change is.
type Phase string

// The phases of a change, in order. A change that has not Flipped can be aborted.
const (
	// Announced: who comes and goes is known, and no node raises its fence any more.
	Announced Phase = "announced"
	// Streaming: writes must reach their level among the current replicas and among
	// the next; reads ask the current ones.
	Streaming Phase = "streaming"
	// Flipped: as Streaming, but reads ask the next ones.
	Flipped Phase = "flipped"
)

// Change is a change of who holds what, on its way.
type Change struct {
	ID    uint64 `json:"id"`   // the catalog version that announced it
	Kind  string `json:"kind"` // what was asked for, for people
	Phase Phase  `json:"phase"`
	// Expect is how many members are to join in it together, if more than have been
	// announced so far: it goes on when they have.
	Expect int `json:"expect,omitempty"`
	// Fence is from Streaming on what nodes refuse that hold nothing yet: groups born
	// at or below it. It is the driver's own, and no horizon of purging was found later.
	Fence hlc.Timestamp `json:"fence,omitempty"`
	// Next is the owner table after the change. While Announced nobody goes by it yet: it is
	// what was planned, if all who are to join have come.
	Next []uint16 `json:"next,omitempty"`
	// Replaces maps members that join to those whose ranges they take.
	Replaces map[NodeID]NodeID `json:"replaces,omitempty"`
	// Zones are the new zones of members that get another.
	Zones map[NodeID]string `json:"zones,omitempty"`
	// GivenUp are members, otherwise in good standing, that the change does not wait
	// for any more.
	GivenUp []NodeID `json:"given_up,omitempty"`
	// After, of a recovery, is the id of the change that it has dropped: what was pulled
	// for that may be the last copy.
	After uint64 `json:"after,omitempty"`
}

// WaitsFor reports whether a change waits for a member: it is neither dead nor given up.
func (c *Change) WaitsFor(m *Member) bool {
	return m.State != Dead && !slices.Contains(c.GivenUp, m.ID)
}

// moves reports whether ranges are on their way: the next replicas are written to.
func (c *Change) moves() bool { return c != nil && c.Phase != Announced }

func (c *Change) clone() *Change {
	if c == nil {
		return nil
	}
	n := *c
	n.Next, n.GivenUp = slices.Clone(c.Next), slices.Clone(c.GivenUp)
	n.Replaces, n.Zones = maps.Clone(c.Replaces), maps.Clone(c.Zones)
	return &n
}

// Plan is what a change is to bring about. That keyspaces get other replication is said
// by their Placement.Next.
type Plan struct {
	Kind     string
	Join     []Member          // Replaces and zones included
	Expect   int               // how many join in all, if more than Join
	Leave    []NodeID          // alive: they hand over what they hold
	Dead     []NodeID          // never to come back
	Replaces map[NodeID]NodeID // joiner to a dead member
	Zones    map[NodeID]string // of members that stay
}

// ErrChanging refuses a second change.
var ErrChanging = errors.New("ring: another topology change is in progress: wait for it, or abort it (dunlin layout abort)")

// Announce returns the layout with a change begun by catalog version `version`.
func (l Layout) Announce(version uint64, p Plan) (Layout, error) {
	if l.Change != nil {
		return l, ErrChanging
	}
	next := l.Clone()
	for _, j := range p.Join {
		if _, ok := next.Index(j.ID); ok {
			return l, fmt.Errorf("ring: %s is already a member", j.ID)
		}
		j.State, j.Voter = Joining, false
		next.Members = append(next.Members, j)
	}
	for _, gone := range []struct {
		ids   []NodeID
		state State
	}{{p.Leave, Leaving}, {p.Dead, Dead}} {
		for _, id := range gone.ids {
			i, ok := next.Index(id)
			if !ok || next.Members[i].State != Normal {
				return l, fmt.Errorf("ring: %s is not a member that can leave", id)
			}
			next.Members[i].State = gone.state
		}
	}
	for id := range p.Zones {
		if _, ok := next.Index(id); !ok {
			return l, fmt.Errorf("ring: %s is not a member", id)
		}
	}
	next.Change = &Change{ID: version, Kind: p.Kind, Phase: Announced, Expect: p.Expect, Replaces: p.Replaces, Zones: p.Zones}
	return next, next.Validate()
}

// Expects is how many members have yet to join before a change can go on.
func (l *Layout) Expects() int {
	if l.Change == nil || l.Change.Phase != Announced {
		return 0
	}
	return max(l.Change.Expect-l.joiners(), 0)
}

func (l *Layout) joiners() (n int) {
	for _, m := range l.Members {
		if m.joins() {
			n++
		}
	}
	return n
}

// JoinToo adds a member to a change that others join in and that moves nothing yet. What
// was planned without it is void.
func (l Layout) JoinToo(joiner Member) (Layout, error) {
	if c := l.Change; c == nil || c.Phase != Announced || len(c.Replaces) > 0 || !slices.ContainsFunc(l.Members, Member.joins) {
		return l, ErrChanging
	}
	if _, ok := l.Index(joiner.ID); ok {
		return l, fmt.Errorf("ring: %s is already a member", joiner.ID)
	}
	next := l.Clone()
	joiner.State, joiner.Voter = Joining, false
	next.Members, next.Change.Next = append(next.Members, joiner), nil
	return next, next.Validate()
}

// Assign begins to move data, to the owners that were planned. It plans itself if nobody
// has, or if keyspaces have come since that these owners break a rule for.
func (l Layout) Assign(version uint64, fence hlc.Timestamp, placements []Placement) (next Layout, err error) {
	if next, err = l.assign(version, fence, placements); err == nil {
		return next, nil
	}
	planned, err := l.Plan(placements)
	if err != nil {
		return l, err
	}
	return planned.assign(version, fence, placements)
}

// assign begins to move data to the owners that were planned, however they were found, if
// they keep the rules.
func (l Layout) assign(version uint64, fence hlc.Timestamp, placements []Placement) (Layout, error) {
	if l.Change == nil || l.Change.Phase != Announced || l.Expects() > 0 || l.Change.Next == nil {
		return l, errNotAnnounced
	}
	next := l.Clone()
	next.Change.Fence, next.Change.Phase = fence, Streaming
	r, err := New(&next, version, placements)
	if err == nil {
		err = next.checkMoves(r, placements)
	}
	if err != nil {
		return l, err
	}
	next.mark(r, version)
	return next, nil
}

// mark notes that a version touches the ranges that the change of a ring gives other
// replicas: each step of it changes who may be asked for them.
func (l *Layout) mark(r *Ring, version uint64) {
	for rng := range l.ChangedAt {
		if slices.ContainsFunc(r.tables, func(t table) bool { return t.changes(rng) }) {
			l.ChangedAt[rng] = version
		}
	}
}

// Flip lets reads ask the next replicas.
func (l Layout) Flip(version uint64, placements []Placement) (Layout, error) {
	if l.Change == nil || l.Change.Phase != Streaming {
		return l, errors.New("ring: no topology change is in the streaming phase")
	}
	next := l.Clone()
	next.Change.Phase = Flipped
	r, err := New(&next, version, placements)
	if err != nil {
		return l, err
	}
	next.mark(r, version)
	return next, nil
}

// Finish makes the next replicas the current ones. then are the placements from then on.
func (l Layout) Finish(version uint64, placements []Placement) (next Layout, then []Placement, err error) {
	if l.Change == nil || l.Change.Phase != Flipped {
		return l, nil, errors.New("ring: no topology change has cut over")
	}
	r, err := New(&l, version, placements)
	if err != nil {
		return l, nil, err
	}
	for _, p := range placements {
		then = append(then, p.After())
	}
	next = l.Clone()
	next.Members, next.Owners = nil, slices.Clone(l.Change.Next)
	at := make([]uint16, len(l.Members))
	for i, m := range l.Members {
		if m.leaves() {
			continue
		}
		if zone, ok := l.Change.Zones[m.ID]; ok {
			m.Zone = zone
		}
		m.State, m.Voter = Normal, true
		at[i] = uint16(len(next.Members))
		next.Members = append(next.Members, m)
	}
	for rng, owner := range next.Owners {
		next.Owners[rng] = at[owner]
	}
	next.Change = nil
	next.mark(r, version)
	return next, then, next.Validate()
}

// GiveUp has a change that has flipped, and so cannot be aborted, wait for a member
// no more. It may come back, and be removed by a change of its own. Before the flip it
// could be one of those that have to become complete.
func (l Layout) GiveUp(id NodeID) (Layout, error) {
	i, ok := l.Index(id)
	switch {
	case l.Change == nil || l.Change.Phase != Flipped:
		return l, errors.New("ring: no topology change has cut over")
	case !ok || !l.Change.WaitsFor(&l.Members[i]):
		return l, fmt.Errorf("ring: %s is not a member that the change is waiting for", id)
	}
	next := l.Clone()
	next.Change.GivenUp = append(next.Change.GivenUp, id)
	return next, next.Validate()
}

// Abort drops a change that has not flipped and is no recovery: whom that gives up is
// refused for good, and would be a member all the same.
func (l Layout) Abort(version uint64, placements []Placement) (Layout, error) {
	switch {
	case l.Change == nil:
		return l, errors.New("ring: there is no topology change to abort")
	case l.Change.Phase == Flipped:
		return l, errors.New("ring: reads have already switched to the new replicas, so the change can no longer be aborted; let it finish")
	case l.Recovers():
		return l, errors.New("ring: a recovery cannot be aborted, because the nodes that it declared dead are refused permanently: keep their directories, and add them as new " +
			"nodes with empty ones when it is done; if it is waiting for a survivor that is also lost, recover again without that one (dunlin recover)")
	}
	return l.drop(version, placements)
}

// drop is the layout without the change on its way.
func (l Layout) drop(version uint64, placements []Placement) (Layout, error) {
	next := l.Clone()
	next.Members = slices.DeleteFunc(next.Members, func(m Member) bool { return m.State == Joining })
	for i := range next.Members {
		next.Members[i].State = Normal
	}
	next.Change = nil
	if !l.Change.moves() {
		return next, nil
	}
	r, err := New(&l, version, placements)
	if err != nil {
		return l, err
	}
	next.mark(r, version)
	return next, nil
}

// Recover returns the layout with survivors as the only voters, and a change begun that
// does without all others. Any change on its way is dropped that has not flipped.
func (l Layout) Recover(version uint64, kind string, survivors []NodeID, placements []Placement) (Layout, error) {
	if l.Change != nil && l.Change.Phase == Flipped {
		return l, ErrChanging
	}
	next, err := l.drop(version, placements)
	if err != nil {
		return l, err
	}
	for _, id := range survivors {
		if i, ok := next.Index(id); !ok || !next.Members[i].Voter {
			return l, fmt.Errorf("ring: survivor %s is not a voter: it is not a member, or was already declared dead", id)
		}
	}
	var lost []NodeID
	for i := range next.Members {
		m := &next.Members[i]
		if m.Voter = slices.Contains(survivors, m.ID); !m.Voter {
			lost = append(lost, m.ID)
		}
	}
	if next, err = next.Announce(version, Plan{Kind: kind, Dead: lost}); err != nil {
		return l, err
	}
	if l.Change != nil {
		next.Change.After = l.Change.ID
	}
	for rng := range next.ChangedAt { // whoever served by the generation before is refused everywhere
		next.ChangedAt[rng] = version
	}
	return next, nil
}

// Recovers reports whether the change on its way is a recovery.
func (l *Layout) Recovers() bool { return recovers(l.Members) }

// recovers reports whether the change on its way is a recovery: only that takes the
// vote of members at once.
func recovers(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.State == Dead && !m.Voter })
}

// Stays reports whether a member is one after the change on its way too.
func (m Member) Stays() bool { return !m.leaves() }

func (m Member) leaves() bool { return m.State == Leaving || m.State == Dead }
func (m Member) joins() bool  { return m.State == Joining }

// nextMembers are the members with the zones that they have after the change.
func (l *Layout) nextMembers() []Member {
	members := slices.Clone(l.Members)
	for i := range members {
		if zone, ok := l.Change.Zones[members[i].ID]; ok {
			members[i].Zone = zone
		}
	}
	return members
}

// validate reports what makes a change unusable.
func (c *Change) validate(l *Layout) error {
	switch {
	case c.Phase != Announced && c.Phase != Streaming && c.Phase != Flipped:
		return fmt.Errorf("ring: the topology change has the unknown phase %q", c.Phase)
	case c.moves() && c.Next == nil:
		return fmt.Errorf("ring: the topology change is in phase %s, but has no new owners", c.Phase)
	case c.Next != nil && len(c.Next) != token.Ranges:
		return fmt.Errorf("ring: the table of new owners has %d ranges", len(c.Next))
	}
	for rng, owner := range c.Next {
		if int(owner) >= len(l.Members) || l.Members[owner].leaves() {
			return fmt.Errorf("ring: range %d would be owned by member %d, which does not exist", rng, owner)
		}
	}
	for id := range c.Zones {
		if i, ok := l.Index(id); !ok || id == uuid.Nil || c.Zones[id] == "" || l.Members[i].leaves() {
			return fmt.Errorf("ring: the zone of %s cannot change", id)
		}
	}
	return nil
}
