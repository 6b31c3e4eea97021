package order

import "math/bits"

// slots maps hashes to upper bounds of timestamps, in fixed memory.
type slots []slot

// slot keeps its newest hash apart from the others. A write is then mistaken for a superseded one only if two
// newer writes have met in its slot, which stays rare while thousands of writes overtake each other.
type slot struct {
	hash   uint64
	own    int64 // the bound of that hash
	others int64 // the bound of all other hashes; never above own
}

func (s slots) at(hash uint64) *slot {
	i, _ := bits.Mul64(hash, uint64(len(s)))
	return &s[i]
}

// bound is at least every timestamp that was noted for a hash.
func (s *slot) bound(hash uint64) int64 {
	if s.hash == hash {
		return s.own
	}
	return s.others
}

func (s *slot) note(hash uint64, timestamp int64) {
	switch {
	case s.hash == hash:
		s.own = max(s.own, timestamp)
	case timestamp > s.own:
		*s = slot{hash: hash, own: timestamp, others: s.own}
	default:
		s.others = max(s.others, timestamp)
	}
}

// lowerTo lowers all bounds that are above a timestamp.
func (s slots) lowerTo(timestamp int64) {
	for i := range s {
		s[i].own = min(s[i].own, timestamp)
		s[i].others = min(s[i].others, timestamp)
	}
}
