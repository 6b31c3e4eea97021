package token

import (
	"iter"
	"math/bits"
)

// Set is a set of ranges.
type Set [Ranges / 64]uint64

// AllRanges returns the set that has every range.
func AllRanges() (s Set) {
	for i := range s {
		s[i] = 1<<64 - 1
	}
	return s
}

// Between returns the ranges from first to last, both included.
func Between(first, last RangeID) (s Set) {
	for i := first / 64; i <= last/64; i++ {
		s[i] = 1<<64 - 1
	}
	s[first/64] &^= 1<<(first%64) - 1
	s[last/64] &= 2<<(last%64) - 1
	return s
}

// From returns the first range of the set that is not before r, which may be Ranges.
func (s *Set) From(r RangeID) (first RangeID, ok bool) {
	for ; r < Ranges; r = (r/64 + 1) * 64 {
		if word := s[r/64] >> (r % 64); word != 0 {
			return r + RangeID(bits.TrailingZeros64(word)), true
		}
	}
	return 0, false
}

// Add adds a range.
func (s *Set) Add(r RangeID) { s[r/64] |= 1 << (r % 64) }

// Has reports whether a range is in the set.
func (s Set) Has(r RangeID) bool { return s[r/64]&(1<<(r%64)) != 0 }

// Empty reports whether the set has no range.
func (s Set) Empty() bool { return s == Set{} }

// Len counts the ranges.
func (s Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// All goes through the ranges in ring order.
func (s Set) All() iter.Seq[RangeID] {
	return func(yield func(RangeID) bool) {
		for i, word := range s {
			for ; word != 0; word &= word - 1 {
				if !yield(RangeID(i*64 + bits.TrailingZeros64(word))) {
					return
				}
			}
		}
	}
}

// Or returns the ranges that are in one of both sets.
func (s Set) Or(o Set) Set {
	for i := range s {
		s[i] |= o[i]
	}
	return s
}

// And returns the ranges that are in both sets.
func (s Set) And(o Set) Set {
	for i := range s {
		s[i] &= o[i]
	}
	return s
}

// Without returns the ranges that are not in the other set.
func (s Set) Without(o Set) Set {
	for i := range s {
		s[i] &^= o[i]
	}
	return s
}
