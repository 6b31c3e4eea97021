package message

import (
	"math/rand/v2"
	"testing"
)

// TestMatcher: whatever two nodes hold, the answer tells exactly which keys differ, or that more
// has to be asked; a list always tells, and one difference among many keys never takes one.
func TestMatcher(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	asked, told := 0, 0
	for round := range 3000 {
		size, differ := 1+rng.IntN(600), rng.IntN(6)
		odd := map[int]bool{}
		for range differ {
			odd[rng.IntN(size)] = true
		}
		var here, there, wanted, offered []KeyDigest
		for i := range size { // in the order of keys, which is not that of hashes
			k := KeyDigest{rng.Uint64(), rng.Uint64()}
			if !odd[i] {
				here, there = append(here, k), append(there, k)
				continue
			}
			if rng.IntN(4) == 0 {
				k.Hash &^= 1<<10 - 1 // a run ends with it
			}
			side := rng.IntN(3) // who has it; 2: both, but not alike
			if side != 1 {
				here, offered = append(here, k), append(offered, k)
			}
			if k.Sum++; side != 0 {
				there, wanted = append(there, k), append(wanted, k)
			}
		}
		for _, list := range [...]bool{false, true} {
			m := CompareRequest{Cut: CutFor(len(here), list), List: list}
			var ends []int
			m.Sums, ends = m.Cut.Runs(here)
			match := NewMatcher(&m)
			for _, k := range there {
				match.Add(k)
			}
			var gotWanted, gotOffered []KeyDigest
			all := true
			for _, s := range match.Stretches() {
				place := func(run int) int { return append([]int{0}, ends...)[run] }
				w, o, known := s.Differing(here[place(s.From):place(s.To)])
				gotWanted, gotOffered, all = append(gotWanted, w...), append(gotOffered, o...), all && known
			}
			if !all && (list || len(odd) == 1) {
				t.Fatalf("round %d: %d keys, list %t: %d and %d that differ are not found", round, size, list, len(wanted), len(offered))
			}
			if asked++; all {
				told++
				if !same(gotWanted, wanted) || !same(gotOffered, offered) {
					t.Fatalf("round %d: %d keys, list %t: found %v and %v, want %v and %v", round, size, list, gotWanted, gotOffered, wanted, offered)
				}
			}
		}
	}
	if told == asked || told < asked*4/5 {
		t.Errorf("%d of %d answers tell all", told, asked)
	}
}

// same reports whether two lists have the same keys.
func same(a, b []KeyDigest) bool {
	return len(Missing(a, b)) == 0 && len(Missing(b, a)) == 0 && len(a) == len(b)
}
