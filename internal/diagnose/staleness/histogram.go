package staleness

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/sampling"
)

// Buckets are 4.4% wide. Their indexes travel between nodes, so these two cannot change.
const (
	firstBucketSeconds = 10e-6
	bucketsPerDoubling = 16
)

// tailSamples is how many samples must lie beyond a percentile for it to be known.
const tailSamples = 10

// histogram is a sparse distribution of weighted durations.
type histogram struct {
	Buckets []bucket `json:"buckets"` // by index
	Missed  float64  `json:"missed"`  // the weight of sampling.Missed
	Samples int      `json:"samples"`
}

type bucket struct {
	Index  int     `json:"i"` // 0 holds the duration 0 alone
	Weight float64 `json:"w"`
}

// seconds is the bucket's upper limit.
func (b bucket) seconds() float64 {
	if b.Index == 0 {
		return 0
	}
	return firstBucketSeconds * math.Exp2(float64(b.Index-1)/bucketsPerDoubling)
}

func (h *histogram) observe(d time.Duration, weight float64) {
	h.Samples++
	switch {
	case d == sampling.Missed:
		h.Missed += weight
	case d <= 0:
		h.addBucket(bucket{0, weight})
	default:
		steps := math.Ceil(bucketsPerDoubling * math.Log2(d.Seconds()/firstBucketSeconds))
		h.addBucket(bucket{1 + max(0, int(steps)), weight})
	}
}

func (h *histogram) addBucket(b bucket) {
	i, found := slices.BinarySearchFunc(h.Buckets, b.Index, func(b bucket, index int) int { return cmp.Compare(b.Index, index) })
	if found {
		h.Buckets[i].Weight += b.Weight
		return
	}
	h.Buckets = slices.Insert(h.Buckets, i, b)
}

func (h *histogram) add(other *histogram) {
	h.Samples += other.Samples
	h.Missed += other.Missed
	for _, b := range other.Buckets {
		h.addBucket(b)
	}
}

// reset keeps the memory.
func (h *histogram) reset() { *h = histogram{Buckets: h.Buckets[:0]} }

func (h *histogram) total() float64 {
	sum := h.Missed
	for _, b := range h.Buckets {
		sum += b.Weight
	}
	return sum
}

// percentile is in seconds: +Inf if it falls among the missed, and 0 without samples.
func (h *histogram) percentile(p float64) float64 {
	allowed := h.total() * (100 - p) / 100
	beyond := h.Missed
	if beyond > allowed {
		return math.Inf(1)
	}
	for _, b := range slices.Backward(h.Buckets) {
		beyond += b.Weight
		if beyond > allowed {
			return b.seconds()
		}
	}
	return 0
}

// shareAbove is the share of the weight that may lie above a duration.
func (h *histogram) shareAbove(seconds float64) float64 {
	above := h.Missed
	for _, b := range h.Buckets {
		if b.seconds() > seconds {
			above += b.Weight
		}
	}
	if above == 0 {
		return 0
	}
	return above / h.total()
}

// samplesNeeded is how many samples make a percentile known.
func samplesNeeded(percentile float64) int {
	return int(math.Round(tailSamples * 100 / (100 - percentile)))
}
