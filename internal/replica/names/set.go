package names

import (
	"math/bits"
	"slices"
)

const (
	// reach is how many consecutive slots a hash can be in: four cache lines. In a set that is
	// not crowded, they are seldom all taken.
	reach       = 32
	setSlotsMin = 2 * reach
	smallSlots  = 1 << 13 // 64 KiB
)

// set has hashes of the partitions of one window. It may forget any of them.
//
// A hash is kept whole. If two partitions had the same one, the second would never be listed.
type set struct {
	window  window
	slots   []uint64 // 0 is an empty slot
	used    int
	evicted int  // hashes so far
	lookups int  // since the last review
	refused bool // it was denied memory since the last review
}

// near returns the slots that a hash can be in. They are in the order of the hashes, so that resize
// writes in order too.
func (s *set) near(hash uint64) []uint64 {
	size := min(reach, len(s.slots))
	first, _ := bits.Mul64(hash, uint64(len(s.slots)-size+1))
	return s.slots[first:][:size]
}

func (s *set) has(hash uint64) bool { return slices.Contains(s.near(hash), hash) }

// crowded reports whether the set should grow. A set that is three quarters full has forgotten up to
// a few hashes in a hundred, which is worth the memory only if the set is large.
func (s *set) crowded() bool {
	if len(s.slots) <= smallSlots {
		return s.used >= len(s.slots)/2
	}
	return s.used >= len(s.slots)*3/4
}

// add adds a hash that is not there. It replaces any other if it must, and not the oldest: partitions
// that take turns would then all be forgotten just before their turn.
func (s *set) add(hash uint64) {
	near := s.near(hash)
	at := slices.Index(near, 0)
	if at >= 0 {
		s.used++
	} else {
		s.evicted++
		at = s.evicted % len(near)
	}
	near[at] = hash
}

func (s *set) remove(hash uint64) {
	near := s.near(hash)
	if at := slices.Index(near, hash); at >= 0 {
		near[at] = 0
		s.used--
	}
}

func (s *set) resize(slots int) {
	old := s.slots
	s.slots, s.used = make([]uint64, slots), 0
	for _, hash := range old {
		if hash != 0 {
			s.add(hash)
		}
	}
}
