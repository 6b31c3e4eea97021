package quantile

import (
	"math"
	"slices"
	"testing"
	"unsafe"

	"pgregory.net/rapid"
)

// values are spread over all floats, or crowd into a few bins on both sides of zero.
var values = rapid.OneOf(
	rapid.Float64Range(-math.MaxFloat64, math.MaxFloat64),
	rapid.Map(rapid.IntRange(0, 50), func(n int) float64 { return 1 + float64(n)/1000 }),
	rapid.Map(rapid.IntRange(0, 50), func(n int) float64 { return -1 - float64(n)/1000 }),
	rapid.SampledFrom([]float64{0, math.Copysign(0, -1), 5e-324, 1e-310, 1.001e-310, math.MaxFloat64, -math.MaxFloat64}),
)

func histogramOf(samples []float64) (h Histogram) {
	for _, v := range samples {
		h.Add(Sample(v))
	}
	return h
}

// exact is the definition in the documentation of Prometheus.
func exact(samples []float64, phi float64) float64 {
	sorted := slices.Sorted(slices.Values(samples))
	rank := float64(phi * float64(len(sorted)-1))
	lower, upper, weight := sorted[int(rank)], sorted[int(math.Ceil(rank))], rank-math.Floor(rank)
	if lower == upper {
		return lower
	}
	return float64(lower*(1-weight)) + float64(upper*weight)
}

func TestSlidingQuantilesAreWithinOnePercent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(rapid.SliceOfN(values, 1, 30), 1, 12).Draw(t, "parts")
		length := rapid.IntRange(1, len(parts)).Draw(t, "length")
		var all []Histogram
		for _, samples := range parts {
			all = append(all, histogramOf(samples))
		}
		w := NewWindow(all)
		for i := range all {
			w.Push(all[i])
			if i >= length {
				w.Pop(all[i-length])
			}
			samples := slices.Concat(parts[max(i+1-length, 0) : i+1]...)
			// The second quantile lies between the signs, where the exact one may be near zero.
			negatives := len(slices.DeleteFunc(slices.Clone(samples), func(v float64) bool { return v >= 0 }))
			between := min(max((float64(negatives)-0.5)/float64(max(len(samples)-1, 1)), 0), 1)
			for _, phi := range []float64{rapid.Float64Range(0, 1).Draw(t, "phi"), between, 0.5, 0.99, 0, 1} {
				got, want := w.Quantile(phi), exact(samples, phi)
				allowed := math.Abs(want) / 100
				if phi == 0 || phi == 1 || len(samples) <= 2 {
					allowed = 0
				}
				if !(math.Abs(got-want) <= allowed) {
					t.Fatalf("the %v-quantile of %v is %v, want %v", phi, samples, got, want)
				}
			}
		}
	})
}

// The worst case is the widest bin, with a sample at each end and all others at one end.
func TestErrorAtTheEdgesOfBins(t *testing.T) {
	for step := range 2000 {
		other := 1 + float64(step)/20_000
		for _, samples := range [][]float64{{1, 1, 1, other}, {1, other, other, other}} {
			h := histogramOf(samples)
			w := NewWindow([]Histogram{h})
			w.Push(h)
			if got, want := w.Quantile(0.5), samples[1]; math.Abs(got-want) > want/100 {
				t.Fatalf("the median of %v is %v", samples, got)
			}
		}
	}
}

func TestHistogramsMergeInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(rapid.SliceOfN(values, 0, 30), 1, 6).Draw(t, "parts")
		var merged Histogram
		grown := 0
		for _, samples := range rapid.Permutation(parts).Draw(t, "order") {
			for _, b := range histogramOf(samples) {
				if merged.Add(b) {
					grown++
				}
			}
		}
		if want := histogramOf(slices.Concat(parts...)); !slices.Equal(merged, want) || grown != len(want) {
			t.Fatalf("got %v after growing %d times, want %v", merged, grown, want)
		}
		for i, b := range merged {
			if !b.Valid() || i > 0 && !merged[i-1].Before(b) {
				t.Fatalf("bin %d of %v is invalid, or out of order", i, merged)
			}
		}
		if size := cap(merged) * int(unsafe.Sizeof(Bin{})); size > len(merged)*BinBytes {
			t.Fatalf("%d bins take %d bytes", len(merged), size)
		}
	})
}

func TestBinsThatNoSamplesHave(t *testing.T) {
	inf, nan, minusZero := math.Inf(1), math.NaN(), math.Copysign(0, -1)
	for _, b := range []Bin{{0, 1, 1}, {1, 1, 1.001}, {2, 1.001, 1}, {2, 1, 1.1}, {2, -1, 1}, {1, inf, inf}, {1, nan, nan}, {2, 1, nan}, {2, 0, minusZero}} {
		if b.Valid() {
			t.Errorf("%v is valid", b)
		}
	}
}
