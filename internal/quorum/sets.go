package quorum

import (
	"iter"
	"math/bits"
	"slices"
)

// Replicas is some of the replicas that a request may ask, by their positions in its list. There
// are never more than ring.ReplicasMax before a change and as many after it.
type Replicas uint64

// First is the first n of the list.
func First(n int) Replicas { return 1<<n - 1 }

// Has reports whether the i-th replica is among them.
func (r Replicas) Has(i int) bool { return r>>i&1 == 1 }

// Add adds the i-th replica.
func (r *Replicas) Add(i int) { *r |= 1 << i }

// Remove removes the i-th replica.
func (r *Replicas) Remove(i int) { *r &^= 1 << i }

// Len is how many they are.
func (r Replicas) Len() int { return bits.OnesCount64(uint64(r)) }

// Next is the first of them, and whether there is one.
func (r Replicas) Next() (i int, ok bool) { return bits.TrailingZeros64(uint64(r)), r != 0 }

// All are their positions in order.
func (r Replicas) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for ; r != 0; r &= r - 1 {
			if !yield(bits.TrailingZeros64(uint64(r))) {
				return
			}
		}
	}
}

// Set is some replicas, of which so many must respond.
type Set struct {
	Members    Replicas
	Need       int
	Datacenter string // theirs, where the level counts by datacenter
	Next       bool   // the range is being moved to them
}

// Sets is a quorum: enough replicas of every set.
type Sets []Set

// with adds a set, unless the same is asked for already: by a datacenter in which nothing
// changes.
func (s Sets) with(set Set) Sets {
	for i := range s {
		if s[i].Members == set.Members && s[i].Need == set.Need {
			return s
		}
	}
	return append(s, set)
}

// imply reports whether whoever reaches all of the sets reaches another one too.
func (s Sets) imply(other *Set) bool {
	return slices.ContainsFunc(s, func(set Set) bool { return set.Need-(set.Members&^other.Members).Len() >= other.Need })
}

// Reached reports whether some replicas are enough.
func (s Sets) Reached(by Replicas) bool { return s.short(by) == nil }

// short returns the first set of which some replicas are too few; nil: there is none.
func (s Sets) short(by Replicas) *Set {
	for i := range s {
		if (s[i].Members & by).Len() < s[i].Need {
			return &s[i]
		}
	}
	return nil
}

// Single reports whether any one replica is enough. Then nothing is promised about what
// the next request sees.
func (s Sets) Single() bool { return len(s) == 1 && s[0].Need == 1 }

// ByDatacenter reports whether replicas count for their datacenter.
func (s Sets) ByDatacenter() bool {
	return slices.ContainsFunc(s, func(set Set) bool { return set.Datacenter != "" })
}

// Members are those of all sets.
func (s Sets) Members() (all Replicas) {
	for i := range s {
		all |= s[i].Members
	}
	return all
}

// Lacking returns whom else to ask where some replicas are not enough: the other members
// of the sets that are short.
func (s Sets) Lacking(have Replicas) (others Replicas) {
	for i := range s {
		if (s[i].Members & have).Len() < s[i].Need {
			others |= s[i].Members
		}
	}
	return others &^ have
}

// Fewest leaves out replicas, the last ones first, as long as the rest is enough. Those to
// keep stay. None of the others can be spared then.
func (s Sets) Fewest(of, keep Replicas) Replicas {
	for i := bits.Len64(uint64(of)) - 1; i >= 0; i-- {
		if less := of &^ (1 << i); !keep.Has(i) && s.Reached(less) {
			of = less
		}
	}
	return of
}

// Reorder gives the replicas new positions: the i-th is the one that was at positions[i]. Those
// that are not listed are in no set any more.
func (s Sets) Reorder(positions []int) {
	for i := range s {
		before := s[i].Members
		s[i].Members = 0
		for to, from := range positions {
			if before.Has(from) {
				s[i].Members.Add(to)
			}
		}
	}
}

// Unavailable is the error if those that are alive are not enough; else nil.
func (s Sets) Unavailable(alive Replicas) *UnavailableError {
	set := s.short(alive)
	if set == nil {
		return nil
	}
	err := &UnavailableError{Need: set.Need, Alive: (set.Members & alive).Len(), Datacenter: set.Datacenter, Next: set.Next}
	if set.Members.Len() < set.Need {
		err.Detail = "the cluster has no more replicas: add nodes"
	}
	return err
}

// Timeout is the error if those that have responded in time are not enough.
func (s Sets) Timeout(got Replicas, write bool) *TimeoutError {
	set := s.short(got)
	if set == nil {
		set = &s[0] // more was awaited than the level
	}
	return &TimeoutError{Need: set.Need, Got: (set.Members & got).Len(), Datacenter: set.Datacenter, Write: write}
}
