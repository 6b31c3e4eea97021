package token

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestSetIsASet holds a Set against a map.
func TestSetIsASet(t *testing.T) {
	draw := func(t *rapid.T, name string) (Set, map[RangeID]bool) {
		var s Set
		m := map[RangeID]bool{}
		for _, r := range rapid.SliceOf(rapid.Uint16Range(0, Ranges-1)).Draw(t, name) {
			s.Add(RangeID(r))
			m[RangeID(r)] = true
		}
		return s, m
	}
	same := func(t *rapid.T, what string, s Set, in func(RangeID) bool) {
		want := []RangeID{}
		for r := range RangeID(Ranges) {
			if in(r) != s.Has(r) {
				t.Errorf("%s: range %d", what, r)
			}
			if in(r) {
				want = append(want, r)
			}
		}
		if got := slices.Collect(s.All()); !slices.Equal(got, want) || s.Len() != len(want) || s.Empty() != (len(want) == 0) {
			t.Errorf("%s has %v, want %v", what, got, want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		a, inA := draw(t, "a")
		b, inB := draw(t, "b")
		same(t, "a", a, func(r RangeID) bool { return inA[r] })
		same(t, "or", a.Or(b), func(r RangeID) bool { return inA[r] || inB[r] })
		same(t, "and", a.And(b), func(r RangeID) bool { return inA[r] && inB[r] })
		same(t, "without", a.Without(b), func(r RangeID) bool { return inA[r] && !inB[r] })
		same(t, "all", AllRanges(), func(RangeID) bool { return true })
	})
}

func TestBetweenAndFrom(t *testing.T) {
	edges := []RangeID{0, 1, 63, 64, 65, 500, Ranges - 1}
	for i, first := range edges {
		for _, last := range edges[i:] {
			s := Between(first, last)
			for r := range RangeID(Ranges + 1) {
				if got, ok := s.From(r); ok != (r <= last) || ok && got != max(r, first) {
					t.Fatalf("%d to %d, from %d: %d, %v", first, last, r, got, ok)
				}
			}
		}
	}
}
