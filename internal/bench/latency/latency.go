// Package latency records the latencies of the load generators: in microseconds, up to ten minutes,
// to three digits. A histogram's size does not depend on the number of operations.
package latency

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	longest = 10 * time.Minute
	digits  = 3
)

// Histogram is a distribution of latencies. It is not safe for concurrent use.
type Histogram struct{ micros *hdrhistogram.Histogram }

// New makes an empty histogram.
func New() Histogram { return Histogram{hdrhistogram.New(1, longest.Microseconds(), digits)} }

// Add records one operation.
func (h Histogram) Add(d time.Duration) {
	// The only error is a value above the maximum, which min excludes.
	_ = h.micros.RecordValue(max(1, min(d, longest).Microseconds()))
}

// Clone makes an independent copy.
func (h Histogram) Clone() Histogram { return Histogram{hdrhistogram.Import(h.micros.Export())} }

// Merge adds the operations of another histogram.
func (h Histogram) Merge(other Histogram) { h.micros.Merge(other.micros) }

// Count is the number of operations.
func (h Histogram) Count() int64 { return h.micros.TotalCount() }

// Corrected adds the operations that a worker would have sent, one a median,
// while it waited for a slow response.
func (h Histogram) Corrected() Histogram {
	interval := h.micros.ValueAtPercentile(50)
	if interval == 0 {
		return h
	}
	out := New()
	for _, bar := range h.micros.Distribution() {
		for late := bar.To; bar.Count > 0 && late > 0; late -= interval {
			// Values come from a histogram with the same bounds.
			_ = out.micros.RecordValues(min(late, longest.Microseconds()), bar.Count)
		}
	}
	return out
}

// Percentiles are in milliseconds.
type Percentiles struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

// Percentiles sums the histogram up.
func (h Histogram) Percentiles() Percentiles {
	at := func(percent float64) float64 { return float64(h.micros.ValueAtPercentile(percent)) / 1000 }
	return Percentiles{P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: float64(h.micros.Max()) / 1000}
}

// MarshalText writes HdrHistogram's compressed format, in base64.
func (h Histogram) MarshalText() ([]byte, error) {
	return h.micros.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
}

// UnmarshalText reads the text of MarshalText.
func (h *Histogram) UnmarshalText(text []byte) (err error) {
	h.micros, err = hdrhistogram.Decode(text)
	return err
}
