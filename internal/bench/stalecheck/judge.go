package stalecheck

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
)

// falseAlarm is the most probability with which chance alone fails one comparison.
const falseAlarm = 1e-6

// Result is what a check has seen.
type Result struct {
	Passed bool   `json:"passed"`
	Table  string `json:"table"` // that was written to
	Pairs  []Seen `json:"pairs"`
}

// Seen is what the probes of one pair of levels have seen.
type Seen struct {
	W      string `json:"w"`
	R      string `json:"r"`
	Passed bool   `json:"passed"`
	Reads  int    `json:"reads"`
	Failed int    `json:"failed"` // probes that ended in an error, and are not among the reads
	Stale  int    `json:"stale"`
	// Allowed is how many stale reads the bound lets one expect at most, at the probes' delays.
	Allowed float64 `json:"allowed"`
	// StaleSeconds is the longest delay after which a read was stale.
	StaleSeconds   float64  `json:"stale_seconds"`
	ReadP99Seconds *float64 `json:"read_p99_seconds"` // at the client; nil with fewer than 1,000 reads

	Violation *Violation `json:"violation,omitempty"`
}

// Violation says that too many reads were stale among those with at least some delay.
type Violation struct {
	AfterSeconds float64 `json:"after_seconds"`
	Stale        int     `json:"stale"`
	Allowed      float64 `json:"allowed"`
}

func judge(table string, pairs []staleness.Pair, probes []*probe, report *staleness.Report) *Result {
	result := &Result{Passed: true, Table: table}
	for i, p := range pairs {
		own := slices.DeleteFunc(slices.Clone(probes), func(x *probe) bool { return x.pair != i })
		seen := judgePair(find(report, p.W, p.R), own, report.Samples)
		seen.W = p.W
		seen.R = p.R
		result.Passed = result.Passed && seen.Passed
		result.Pairs = append(result.Pairs, seen)
	}
	return result
}

// judgePair compares the probes from each delay on with the bound. The total alone would not do: the
// bound is generous at short delays, which would hide stale reads at long ones.
func judgePair(p staleness.Pair, probes []*probe, samples int) (s Seen) {
	slices.SortStableFunc(probes, func(a, b *probe) int { return cmp.Compare(b.delay, a.delay) })
	var latencies []time.Duration
	for _, x := range probes {
		if x.err != nil {
			s.Failed++
			continue
		}
		s.Reads++
		latencies = append(latencies, x.readLatency)
		if x.stale {
			s.Stale++
			s.StaleSeconds = max(s.StaleSeconds, x.delay.Seconds())
		}
		if len(p.Curve) > 0 {
			// The curve is itself a sample: what n samples never show may happen 3 times in n.
			s.Allowed += min(1, p.Curve.At(x.delay.Seconds()).Bound+3/float64(samples))
		}
		if s.Violation == nil && beyondChance(s.Stale, s.Allowed) {
			s.Violation = &Violation{AfterSeconds: x.delay.Seconds(), Stale: s.Stale, Allowed: s.Allowed}
		}
	}
	if len(latencies) >= 1000 {
		slices.Sort(latencies)
		s.ReadP99Seconds = new(latencies[len(latencies)*99/100].Seconds())
	}
	s.Passed = s.Reads > 0 && s.Violation == nil
	return s
}

// beyondChance reports whether so many of some independent events are too many for their expected
// number, by the Chernoff bound. Where none is expected, one is too many.
func beyondChance(seen int, expected float64) bool {
	n := float64(seen)
	if n <= expected {
		return false
	}
	return expected == 0 || n-expected-n*math.Log(n/expected) < math.Log(falseAlarm)
}
