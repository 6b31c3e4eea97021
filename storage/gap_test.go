package storage

import (
	"math/rand/v2"
	"testing"
)

// Keys are single bytes, so a table of all keys is the model.
func TestLookupsInGapsEqualAWalkOverKeys(t *testing.T) {
	const keys = 16
	random := rand.New(rand.NewPCG(1, 2))
	span := func(lower, upper int) Span { return Span{Lower: []byte{byte(lower)}, Upper: []byte{byte(upper)}} }
	for range 2000 {
		var gaps Gaps
		var missing [keys]bool
		for at := random.IntN(keys + 1); at < keys; at += random.IntN(4) {
			end := min(keys, at+1+random.IntN(3))
			gaps = append(gaps, span(at, end))
			for ; at < end; at++ {
				missing[at] = true
			}
		}
		lower, upper := random.IntN(keys), random.IntN(keys+1)
		if got := gaps.Has([]byte{byte(lower)}); got != missing[lower] {
			t.Fatalf("%v has %d: %t", gaps, lower, got)
		}
		stop, stopBack := upper, lower
		wantMet := false
		for key := lower; key < upper; key++ {
			if missing[key] {
				stop, stopBack, wantMet = min(stop, key), key+1, true
			}
		}
		for back, want := range map[bool]Span{false: span(lower, stop), true: span(stopBack, upper)} {
			got, met := gaps.Clip(span(lower, upper), back)
			if met != wantMet || got.Lower[0] != want.Lower[0] || got.Upper[0] != want.Upper[0] {
				t.Fatalf("%v clip %d to %d, backwards %t: %v, %t; want %v, %t", gaps, lower, upper, back, got, met, want, wantMet)
			}
		}
	}
}
