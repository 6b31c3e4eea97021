package loop

import (
	"context"
	"math"
	"slices"
	"time"
)

// Limit is how long a request may wait for a free caller, and then how long for its response.
const Limit = 30 * time.Second

// Result has every request that was due.
type Result struct {
	// Latencies is sorted. A request that failed or was not sent counts as at least Limit:
	// otherwise a server could improve its percentiles by refusing requests.
	Latencies []time.Duration
	Failed    int64
	Unsent    int64 // no caller was free within Limit
	Err       error // of one of the failed requests
}

// Add takes in more requests. The caller must then sort Latencies again.
func (r *Result) Add(more Result) {
	r.Latencies = append(r.Latencies, more.Latencies...)
	r.Failed += more.Failed
	r.Unsent += more.Unsent
	r.noteError(more.Err)
}

// Succeeded returns how many requests were sent, and did not fail.
func (r *Result) Succeeded() int64 { return int64(len(r.Latencies)) - r.Failed - r.Unsent }

// Percentile returns the least latency that so many percent of the requests did not exceed,
// or 0 if no request was due.
func (r *Result) Percentile(percent float64) time.Duration {
	if len(r.Latencies) == 0 {
		return 0
	}
	const roundingError = 1e-6 // 99.9 % of 1,000 must not round up to 1,000
	rank := int(math.Ceil(float64(len(r.Latencies))*percent/100 - roundingError))
	return r.Latencies[max(rank, 1)-1]
}

// Measure runs the schedule until its end or that of ctx, and goes on after failures. A latency counts
// from when its request was due, so a stall also shows in all the requests that it delays.
func (s Schedule) Measure(ctx context.Context, send func(context.Context) error) (all Result) {
	results := make([]Result, s.Callers)
	_, _ = s.Run(ctx, func(ctx context.Context, r Request) error { // it fails only if ctx has ended
		results[r.Caller].request(ctx, r.Due, send)
		return nil
	})
	for _, r := range results {
		all.Add(r)
	}
	slices.Sort(all.Latencies)
	return all
}

// request sends one request, unless it is too late, and records the outcome.
func (r *Result) request(ctx context.Context, due time.Time, send func(context.Context) error) {
	if late := time.Since(due); late > Limit {
		r.Unsent++
		r.Latencies = append(r.Latencies, late)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Limit)
	defer cancel()
	err := send(ctx)
	latency := time.Since(due)
	if err != nil {
		r.Failed++
		r.noteError(err)
		latency = max(latency, Limit)
	}
	r.Latencies = append(r.Latencies, latency)
}

func (r *Result) noteError(err error) {
	if r.Err == nil {
		r.Err = err
	}
}
