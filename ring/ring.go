package ring

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/ring/token"
)

// Ring is the table of one layout version: who holds each range, for each
// placement. Keyspaces that are replicated alike, now and after the change on its way, are
// one placement. A Ring is immutable; a request keeps the one that it began with.
type Ring struct {
	version      uint64
	members      []Member
	index        map[NodeID]uint16
	changedAt    []uint64
	maxChangedAt uint64
	owners       []uint16
	change       *Change
	expects      int
	tables       []table // by placement
	placed       []int   // of each keyspace: its placement
}

// table is one placement's part of a Ring. While nothing changes its lists are the
// same.
type table struct {
	name                 string
	factors, nextFactors Factors     // configured, and after the change on its way
	current, next        [][]uint16  // replicas per range, in walk order; equal lists share their slice
	reads, writes        [][]uint16  // who is asked: current or next; and current with those that only next has
	leaving              [][]uint16  // once flipped: those of current that are not in next and are waited for; else nil
	setOf                []uint16    // per range: index into sets
	sets                 [][]uint16  // distinct sets of writes, each sorted
	alike                []token.Set // per set: its ranges
}

// New derives the table of a layout. replications are those of the keyspaces.
func New(l *Layout, version uint64, replications []Placement) (*Ring, error) {
	if err := l.Validate(); err != nil {
		return nil, err
	}
	r := &Ring{version: version, members: l.Members, index: map[NodeID]uint16{}, changedAt: l.ChangedAt, owners: l.Owners, change: l.Change, expects: l.Expects()}
	for i, m := range l.Members {
		r.index[m.ID] = uint16(i)
	}
	for _, v := range l.ChangedAt {
		r.maxChangedAt = max(r.maxChangedAt, v)
	}
	placements := map[string]int{}
	for _, p := range replications {
		if err := p.Validate(); err != nil {
			return nil, err
		}
		name := p.String()
		if l.Change.moves() && p.Next != nil {
			name += " to " + p.Next.String()
		}
		at, known := placements[name]
		if !known {
			t, err := newTable(l, p)
			if err != nil {
				return nil, err
			}
			t.name, at = name, len(r.tables)
			r.tables, placements[name] = append(r.tables, t), at
		}
		r.placed = append(r.placed, at)
	}
	return r, nil
}

func newTable(l *Layout, p Placement) (table, error) {
	t := table{factors: p.factors(), nextFactors: p.factors()}
	var err error
	if t.current, err = walk(newWalker(l.Members, l.Owners, p, l.holdsCurrent), p); err != nil {
		return t, err
	}
	t.next, t.reads, t.writes = t.current, t.current, t.current
	if c := l.Change; c.moves() {
		next := p.After()
		t.nextFactors = next.factors()
		if t.next, err = walk(newWalker(l.nextMembers(), c.Next, next, l.holdsNext), next); err != nil {
			return t, err
		}
		if t.writes = unions(t.current, t.next); c.Phase == Flipped {
			t.reads, t.leaving = t.next, l.leaving(t.current, t.next)
		}
	}
	t.number()
	return t, nil
}

// walk finds the replicas of all ranges.
func walk(w *walker, p Placement) ([][]uint16, error) {
	replicas, lists := make([][]uint16, token.Ranges), map[string][]uint16{}
	var scratch []uint16
	var key []byte
	for rng := range replicas {
		scratch, _ = w.replicas(rng, scratch[:0])
		if len(scratch) == 0 {
			return nil, fmt.Errorf("ring: no member can hold a replica of %v", p)
		}
		key = appendName(key[:0], scratch)
		list, ok := lists[string(key)]
		if !ok {
			list = slices.Clone(scratch)
			lists[string(key)] = list
		}
		replicas[rng] = list
	}
	return replicas, nil
}

// unions lists of each range the current replicas, then those that only the next have.
func unions(current, next [][]uint16) [][]uint16 {
	all := make([][]uint16, len(current))
	for rng := range current {
		all[rng] = current[rng]
		for _, m := range next[rng] {
			if !slices.Contains(current[rng], m) {
				all[rng] = append(slices.Clip(all[rng]), m)
			}
		}
	}
	return all
}

// leaving lists of each range the current replicas that are none of the next, and that are
// waited for.
func (l *Layout) leaving(current, next [][]uint16) [][]uint16 {
	all := make([][]uint16, len(current))
	for rng := range current {
		for _, m := range current[rng] {
			if !slices.Contains(next[rng], m) && l.Change.WaitsFor(&l.Members[m]) {
				all[rng] = append(all[rng], m)
			}
		}
	}
	return all
}

// number numbers the distinct sets.
func (t *table) number() {
	t.setOf = make([]uint16, token.Ranges)
	sets := map[string]uint16{}
	var sorted []uint16
	var key []byte
	for rng := range t.writes {
		key = key[:0]
		if t.changes(rng) { // current and next, in whatever order
			sorted = sort(sorted, t.current[rng])
			key = append(appendName(key, sorted), '/')
			sorted = sort(sorted, t.next[rng])
			key = append(appendName(key, sorted), '/')
		}
		sorted = sort(sorted, t.writes[rng])
		key = appendName(key, sorted)
		set, ok := sets[string(key)]
		if !ok {
			set = uint16(len(t.sets))
			sets[string(key)] = set
			t.sets, t.alike = append(t.sets, slices.Clone(sorted)), append(t.alike, token.Set{})
		}
		t.setOf[rng] = set
		t.alike[set].Add(token.RangeID(rng))
	}
}

// sort returns members in order, in the memory of scratch.
func sort(scratch, members []uint16) []uint16 {
	scratch = append(scratch[:0], members...)
	slices.Sort(scratch)
	return scratch
}

// changes reports whether a range has other replicas next. All ranges count of keyspaces that
// come to another placement: what is known of that one is not true of them.
func (t *table) changes(rng int) bool {
	return !slices.Equal(t.factors, t.nextFactors) || !sameSet(t.current[rng], t.next[rng])
}

func sameSet(a, b []uint16) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(m uint16) bool { return !slices.Contains(b, m) })
}

// appendName appends what tells lists of members apart.
func appendName(b []byte, members []uint16) []byte {
	for _, m := range members {
		b = append(b, byte(m>>8), byte(m))
	}
	return b
}

// Version is the catalog version of the layout.
func (r *Ring) Version() uint64 { return r.version }

// Members is the number of members; indexes below it are valid.
func (r *Ring) Members() int { return len(r.members) }

// Member returns a member by index. It must not be changed.
func (r *Ring) Member(i uint16) *Member { return &r.members[i] }

// Index finds a member by id.
func (r *Ring) Index(id NodeID) (uint16, bool) {
	i, ok := r.index[id]
	return i, ok
}

// Change is the change of the layout on its way; nil if there is none. It is shared
// and must not be changed.
func (r *Ring) Change() *Change { return r.change }

// Recovers reports whether the change on its way is a recovery.
func (r *Ring) Recovers() bool { return recovers(r.members) }

// Expects is how many members have yet to join before the change can go on.
func (r *Ring) Expects() int { return r.expects }

// Replicas returns the members that a range is read from under a placement, the
// owner first. The slice is shared and must not be changed, as those below.
func (r *Ring) Replicas(placement int, rng token.RangeID) []uint16 {
	return r.tables[placement].reads[rng]
}

// Leaving returns the members that lose a range to the ones that Replicas lists by now,
// until the change is finished: who reads at a quorum or so may ask them as well, since what
// was shown of theirs must not be unseen. Those that nobody waits for are left out.
func (r *Ring) Leaving(placement int, rng token.RangeID) []uint16 {
	if t := &r.tables[placement]; t.leaving != nil {
		return t.leaving[rng]
	}
	return nil
}

// Writers returns the members that writes of a range go to: its current replicas, and
// behind them those that only the next have.
func (r *Ring) Writers(placement int, rng token.RangeID) []uint16 {
	return r.tables[placement].writes[rng]
}

// Current returns the replicas that a range had before the change on its way began,
// whoever is read from.
func (r *Ring) Current(placement int, rng token.RangeID) []uint16 {
	return r.tables[placement].current[rng]
}

// Next returns a range's replicas after the change on its way; the current ones if
// there is none.
func (r *Ring) Next(placement int, rng token.RangeID) []uint16 {
	return r.tables[placement].next[rng]
}

// Changes reports whether a range has other replicas next: then a write must reach
// its level among the current ones, and among the next.
func (r *Ring) Changes(placement int, rng token.RangeID) bool {
	t := &r.tables[placement]
	return r.change.moves() && t.changes(int(rng))
}

// SetOf numbers the distinct sets of a placement's writers: ranges with equal
// numbers have the same Writers, Now and Target, though perhaps in another order.
func (r *Ring) SetOf(placement int, rng token.RangeID) uint16 {
	return r.tables[placement].setOf[rng]
}

// Alike returns the ranges that have the same SetOf as one.
func (r *Ring) Alike(placement int, rng token.RangeID) token.Set {
	return r.tables[placement].alike[r.SetOf(placement, rng)]
}

// Sets is how many distinct replica sets a placement has.
func (r *Ring) Sets(placement int) int { return len(r.tables[placement].sets) }

// SetMembers returns the writers of a number that SetOf gave, sorted.
func (r *Ring) SetMembers(placement int, set uint16) []uint16 {
	return r.tables[placement].sets[set]
}

// Placements is how many placements there are; indexes below it are valid. They are
// those of one catalog version.
func (r *Ring) Placements() int { return len(r.tables) }

// PlacementOf is the placement of a keyspace, by its index in what New was given.
func (r *Ring) PlacementOf(keyspace int) int { return r.placed[keyspace] }

// PlacementName names a placement in every catalog version and on every node.
func (r *Ring) PlacementName(placement int) string { return r.tables[placement].name }

// PlacementNamed finds a placement by its name.
func (r *Ring) PlacementNamed(name string) (placement int, ok bool) {
	i := slices.IndexFunc(r.tables, func(t table) bool { return t.name == name })
	return i, i >= 0
}

// Flipped reports whether reads ask the next replicas already.
func (r *Ring) Flipped() bool { return r.change != nil && r.change.Phase == Flipped }

// Factors are the configured numbers of replicas of a placement. Levels count them,
// also while fewer members exist.
func (r *Ring) Factors(placement int) Factors { return r.tables[placement].factors }

// NextFactors are Factors after the change on its way.
func (r *Ring) NextFactors(placement int) Factors { return r.tables[placement].nextFactors }

// Holds reports whether a range is written to a member: it is one of its replicas, or
// is becoming one.
func (r *Ring) Holds(placement int, rng token.RangeID, member uint16) bool {
	return slices.Contains(r.tables[placement].writes[rng], member)
}

// Outgoing reports whether a member is a current replica of a range and none of the next.
func (r *Ring) Outgoing(placement int, rng token.RangeID, member uint16) bool {
	return slices.Contains(r.tables[placement].current[rng], member) && !slices.Contains(r.tables[placement].next[rng], member)
}

// ChangedAt is the last version that touched the replicas of a range.
func (r *Ring) ChangedAt(rng token.RangeID) uint64 { return r.changedAt[rng] }

// MaxChangedAt is the largest ChangedAt of all ranges.
func (r *Ring) MaxChangedAt() uint64 { return r.maxChangedAt }

// Owner is the first replica of a range, before any placement.
func (r *Ring) Owner(rng token.RangeID) uint16 { return r.owners[rng] }

// Move is what changes for one range and placement between two rings, or between
// the current and the next replicas of one.
type Move struct {
	Placement int
	Range     token.RangeID
	Gained    []NodeID // members that become replicas
	Lost      []NodeID // members that were
}

// Diff lists the ranges whose current replicas differ, by placement and range.
// Placements are matched by index; those that only one ring has are left out.
func Diff(before, after *Ring) []Move {
	return moves(min(len(before.tables), len(after.tables)), func(p int, rng token.RangeID) (a, b []NodeID) {
		return before.ids(before.Current(p, rng)), after.ids(after.Current(p, rng))
	})
}

// Moves lists the ranges that change by the change on its way.
func (r *Ring) Moves() []Move {
	return moves(len(r.tables), func(p int, rng token.RangeID) (a, b []NodeID) {
		return r.ids(r.Current(p, rng)), r.ids(r.Next(p, rng))
	})
}

func moves(placements int, of func(p int, rng token.RangeID) (before, after []NodeID)) (all []Move) {
	for p := range placements {
		for rng := range token.RangeID(token.Ranges) {
			before, after := of(p, rng)
			m := Move{Placement: p, Range: rng, Gained: without(after, before), Lost: without(before, after)}
			if len(m.Gained)+len(m.Lost) > 0 {
				all = append(all, m)
			}
		}
	}
	return all
}

func (r *Ring) ids(members []uint16) []NodeID {
	ids := make([]NodeID, len(members))
	for i, m := range members {
		ids[i] = r.members[m].ID
	}
	return ids
}

// without lists the ids of a that are none of b.
func without(a, b []NodeID) (ids []NodeID) {
	for _, id := range a {
		if !slices.Contains(b, id) {
			ids = append(ids, id)
		}
	}
	return ids
}
