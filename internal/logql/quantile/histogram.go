// Package quantile estimates quantiles within 1 %, from histograms that merge in any order.
//
// A histogram divides each power of two into 64 bins, for each sign, and has one bin for zero. Only
// bins with samples take memory. A bin keeps its count and its exact least and greatest sample. So
// the first and the last rank of a bin are exact, and any other rank is within 1/128 of their mean.
//
// A quantile lies between the samples of two neighbouring ranks. If both have the same sign, the
// quantile has at most their relative error. If their signs differ, the quantile may be near zero,
// where any error would be a large one. But such samples are the last of one bin and the first of
// the next, and so both are exact.
package quantile

import (
	"cmp"
	"math"
	"slices"
)

const (
	binsPerOctave = 64
	// leastExponent is below every exponent from math.Frexp.
	leastExponent = -1074

	// BinBytes is the memory of a bin in a histogram, with its share of the spare capacity.
	BinBytes = 32
)

// Bin summarizes finite samples that differ by at most 1/64.
type Bin struct {
	Count    uint64
	Min, Max float64
}

// Sample returns the bin of one finite sample.
func Sample(value float64) Bin {
	if value == 0 {
		return Bin{Count: 1} // -0 would make Min and Max depend on the order of the samples
	}
	return Bin{Count: 1, Min: value, Max: value}
}

// Valid reports whether some samples have this bin.
func (b Bin) Valid() bool {
	stored := func(v float64) bool { return !math.IsInf(v, 0) && !(v == 0 && math.Signbit(v)) }
	ordered := b.Count > 1 && b.Min < b.Max || b.Count > 0 && b.Min == b.Max // false for NaN
	return ordered && stored(b.Min) && stored(b.Max) && index(b.Min) == index(b.Max)
}

// Before reports whether b is a lower bin than other.
func (b Bin) Before(other Bin) bool { return index(b.Min) < index(other.Min) }

// index numbers the bins in the order of their values. It takes no logarithm, whose rounding may
// differ between the processors of two replicas.
func index(value float64) int32 {
	if value == 0 {
		return 0
	}
	fraction, exponent := math.Frexp(math.Abs(value)) // the fraction is in [0.5, 1)
	i := int32(exponent-leastExponent)*binsPerOctave + int32(fraction*2*binsPerOctave)
	if value < 0 {
		return -i
	}
	return i
}

// Histogram is the bins that have samples, in ascending order.
type Histogram []Bin

// Add merges a valid bin into the histogram, and reports whether the histogram has one more bin.
func (h *Histogram) Add(b Bin) (grown bool) {
	bins := *h
	// The bin of b is the first that does not end below b, or the one before that, or is missing.
	at, _ := slices.BinarySearchFunc(bins, b.Min, func(own Bin, least float64) int { return cmp.Compare(own.Max, least) })
	wanted := index(b.Min)
	for i := max(at-1, 0); i <= at && i < len(bins); i++ {
		if own := &bins[i]; index(own.Min) == wanted {
			*own = Bin{Count: own.Count + b.Count, Min: min(own.Min, b.Min), Max: max(own.Max, b.Max)}
			return false
		}
	}
	if len(bins) == cap(bins) { // append would double the capacity, and exceed BinBytes
		bins = append(make(Histogram, 0, len(bins)+len(bins)/4+1), bins...)
	}
	*h = slices.Insert(bins, at, b)
	return true
}
