package tally

import "slices"

// secondsMax is how many of the latest seconds are kept apart. A comparison leaves out about eight.
const secondsMax = 24

// Sums adds up the hashes of one range's fragments. It keeps the latest seconds of accept time
// apart, so that a comparison can leave out the writes that are still on their way to a replica.
type Sums struct {
	total  uint64
	recent []second // in order
}

type second struct {
	unix int64
	sum  uint64
}

// Add counts a fragment that was accepted in a second.
func (s *Sums) Add(accepted int64, hash uint64) {
	s.total += hash
	at := len(s.recent)
	for at > 0 && s.recent[at-1].unix > accepted {
		at--
	}
	switch {
	case at > 0 && s.recent[at-1].unix == accepted:
		s.recent[at-1].sum += hash
	case len(s.recent) < secondsMax:
		s.recent = slices.Insert(s.recent, at, second{accepted, hash})
	case at > 0: // the earliest second makes room, and stays in the total
		copy(s.recent, s.recent[1:at])
		s.recent[at-1] = second{accepted, hash}
	}
}

// Through is the sum of all fragments that were accepted up to and including a second. If that
// second is long past, it includes some later ones too.
func (s *Sums) Through(cut int64) uint64 {
	sum := s.total
	for _, r := range s.recent {
		if r.unix > cut {
			sum -= r.sum
		}
	}
	return sum
}

// Latest is the last second in which a counted fragment was accepted; 0 if there is none.
func (s *Sums) Latest() int64 {
	if len(s.recent) == 0 {
		return 0
	}
	return s.recent[len(s.recent)-1].unix
}
