package quorum

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Level says how many replicas must acknowledge a write or answer a read. The
// zero value is Quorum. Values 1 to MaxCount are plain numbers of replicas.
type Level uint8

// MaxCount is the largest level given as a number.
const MaxCount = 15

// The named levels. Local is the coordinator's datacenter. Where a keyspace wants no replicas in
// that one, local levels count all replicas, as Quorum and One do.
const (
	Quorum      Level = 0 // a majority of all replicas
	One         Level = 1
	Two         Level = 2
	Three       Level = 3
	LocalOne    Level = MaxCount + 1 // one in the local datacenter
	LocalQuorum Level = MaxCount + 2 // a majority of the local ones
	EachQuorum  Level = MaxCount + 3 // a majority in every datacenter
	Any         Level = MaxCount + 4 // writes: one replica, or one durable hint
	All         Level = MaxCount + 5 // every replica
)

// Levels is how many levels there are.
const Levels = int(All) + 1

var names = [Levels]string{
	Quorum: "quorum", One: "one", Two: "two", Three: "three",
	LocalOne: "local_one", LocalQuorum: "local_quorum", EachQuorum: "each_quorum", Any: "any", All: "all",
}

// ParseLevel reads a level: a name, or a number from 1. The empty text is Quorum. Other
// text gives a *LevelError.
func ParseLevel(s string) (Level, error) {
	if i := slices.Index(names[:], s); i >= 0 && s != "" {
		return Level(i), nil
	}
	n, err := strconv.ParseUint(s, 10, 8)
	switch {
	case s == "":
		return Quorum, nil
	case s == "serial", s == "local_serial":
		return 0, &LevelError{Level: s, Reason: "is only for reads of one value or stream: use quorum or local_quorum, also for a write with a condition"}
	case err != nil || n < 1 || n > MaxCount || s[0] == '+' || s[0] == '0':
		return 0, &LevelError{Level: s, Reason: fmt.Sprintf(
			"is not a consistency level: use any, one, two, three, quorum, all, local_one, local_quorum, each_quorum or a number from 1 to %d", MaxCount)}
	}
	return Level(n), nil
}

// String returns the level as ParseLevel reads it.
func (l Level) String() string {
	if int(l) < Levels && names[l] != "" {
		return names[l]
	}
	return strconv.Itoa(int(l))
}

// Place says whose replicas are counted: those of a range, as one node sees them.
type Place struct {
	Ring      *ring.Ring
	Placement int
	Range     token.RangeID
	Self      ring.NodeID // who coordinates
}

// Writes returns the sets of a write, in the memory of into, whose replicas are those of Ring.Writers. While the
// range changes owners, the level counts among the current replicas and, separately, among
// the next ones. The error is a *LevelError.
func (l Level) Writes(into Sets, at *Place) (Sets, error) {
	sets, err := l.current(into[:0], at)
	if err != nil || !at.Ring.Changes(at.Placement, at.Range) {
		return sets, err
	}
	return l.next(sets, at)
}

// Reads returns the sets of a read, whose replicas are those of Ring.Writers too. Reads ask
// the current replicas until the next ones have everything. From then on they ask those and,
// until the change is finished, also some of the current ones, of those that anybody waits for: what
// a quorum of them has shown must not be unseen. One replica promises nothing of the kind. The
// error is a *LevelError.
func (l Level) Reads(into Sets, at *Place) (Sets, error) {
	switch {
	case l == Any:
		return nil, &LevelError{Level: l.String(), Reason: "is for writes only: a hint cannot be read"}
	case !at.Ring.Flipped():
		return l.current(into[:0], at)
	}
	sets, err := l.next(into[:0], at)
	if err != nil || l == One || l == LocalOne || !at.Ring.Changes(at.Placement, at.Range) {
		return sets, err
	}
	next := len(sets)
	all, err := l.current(sets, at)
	if err != nil {
		return sets, nil // there were too few replicas to show anything at this level
	}
	there := at.places(at.Ring.Next(at.Placement, at.Range)) | at.places(at.Ring.Leaving(at.Placement, at.Range))
	sets = all[:next]
	for _, set := range all[next:] {
		gone := (set.Members &^ there).Len()
		set.Members &= there
		// Enough to overlap with every earlier quorum.
		set.Need = min(set.Need-gone, set.Members.Len()-set.Need+1)
		if set.Need > 0 && !all[:next].imply(&set) {
			sets = append(sets, set)
		}
	}
	return sets, nil
}

func (l Level) current(sets Sets, at *Place) (Sets, error) {
	return l.among(sets, at, at.Ring.Current(at.Placement, at.Range), at.Ring.Factors(at.Placement), false)
}

func (l Level) next(sets Sets, at *Place) (Sets, error) {
	return l.among(sets, at, at.Ring.Next(at.Placement, at.Range), at.Ring.NextFactors(at.Placement), true)
}

// among appends the sets of a level that counts some members.
func (l Level) among(sets Sets, at *Place, members []uint16, factors ring.Factors, next bool) (Sets, error) {
	all := at.places(members)
	switch l {
	case EachQuorum:
		for _, f := range factors {
			sets = sets.with(Set{Members: at.in(f.Datacenter, all), Need: majority(f.Replicas), Datacenter: f.Datacenter, Next: next})
		}
		return sets, nil
	case LocalOne, LocalQuorum:
		self, ok := at.Ring.Index(at.Self)
		if !ok {
			return nil, &LevelError{Level: l.String(), Reason: "cannot be met: this node is not a cluster member, so it has no datacenter"}
		}
		local := at.Ring.Member(self).Datacenter
		if replicas := factors.In(local); replicas > 0 {
			need, err := l.Need(replicas)
			return sets.with(Set{Members: at.in(local, all), Need: need, Datacenter: local, Next: next}), err
		}
	}
	need, err := l.Need(factors.Sum())
	return sets.with(Set{Members: all, Need: need, Next: next}), err
}

func majority(of int) int { return of/2 + 1 }

// places are those of some members in Ring.Writers.
func (p *Place) places(members []uint16) (found Replicas) {
	for i, m := range p.Ring.Writers(p.Placement, p.Range) {
		if slices.Contains(members, m) {
			found.Add(i)
		}
	}
	return found
}

// in returns those of some replicas that are in a datacenter; the empty name is anywhere.
func (p *Place) in(datacenter string, of Replicas) Replicas {
	for i, m := range p.Ring.Writers(p.Placement, p.Range) {
		if datacenter != "" && p.Ring.Member(m).Datacenter != datacenter {
			of.Remove(i)
		}
	}
	return of
}

// Need returns how many of so many replicas a level asks for, of those that it counts. More
// than there are to be is a *LevelError.
func (l Level) Need(factor int) (int, error) {
	switch {
	case l == Quorum, l == LocalQuorum, l == EachQuorum:
		return majority(factor), nil
	case l == All:
		return factor, nil
	case l == Any, l == LocalOne:
		return 1, nil
	case int(l) > factor:
		reason := fmt.Sprintf("asks for more replicas than the keyspace's replication factor %d", factor)
		return 0, &LevelError{Level: l.String(), Reason: reason, Need: int(l), Factor: factor}
	}
	return int(l), nil
}
