package stalecheck

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// A check must fit into the window of the report that it is compared with.
const (
	MinDuration = time.Second
	MaxDuration = staleness.MaxWindow - time.Minute
)

// Rate is the probes a second that give an idle cluster the samples for p99.9 in 30 seconds.
const Rate = 500

const (
	maxInFlight = 1024
	// maxFailedShare is the share of probes that may end in an error.
	maxFailedShare = 0.1
	// Reads are delayed by up to twice the bound, within these limits.
	minDelayRange = 2 * time.Millisecond
	maxDelayRange = 2 * time.Second
)

// Node is a connection to a node's CQL port.
type Node struct {
	Address string // for errors
	Conn    *driver.Conn
}

// Options say how to run a check.
type Options struct {
	Nodes    []Node
	Duration time.Duration
	Rate     int // probes a second
	Rand     *rand.Rand
	// Report fetches the report of the table, from the samples of a window.
	Report func(ctx context.Context, window time.Duration) (*staleness.Report, error)
}

// Run probes the pairs of a report that are worth it, and compares what it sees with the bounds
// that the cluster has measured meanwhile. A failed check is no error.
func Run(ctx context.Context, before *staleness.Report, o Options) (*Result, error) {
	pairs := worthProbing(before)
	if len(pairs) == 0 || len(o.Nodes) == 0 {
		return nil, errors.New("too few nodes are up for any pair of levels")
	}
	p := newProber(o.Nodes, before.Probe.Keyspace)
	err := p.prepare(ctx)
	if err != nil {
		return nil, err
	}
	r := &run{Options: o, prober: p, pairs: pairs}
	began := time.Now()
	// An idle cluster has no bound to choose the delays by, until the first probes give it one.
	report := before
	for _, length := range []time.Duration{o.Duration / 10, o.Duration - o.Duration/10} {
		r.probeFor(ctx, length, report)
		if err := r.failure(ctx); err != nil {
			return nil, err
		}
		window := min(max(time.Since(began), staleness.MinWindow), staleness.MaxWindow)
		if report, err = o.Report(ctx, window); err != nil {
			return nil, err
		}
	}
	return judge(p.table, pairs, r.probes, report), nil
}

// worthProbing leaves out the pairs with the level all, unless one is advised. They would only
// dilute the probes.
func worthProbing(r *staleness.Report) (pairs []staleness.Pair) {
	for _, p := range r.Pairs {
		if p.Available && (p.Advised || p.W != "all" && p.R != "all") {
			pairs = append(pairs, p)
		}
	}
	return pairs
}

type run struct {
	Options
	prober *prober
	pairs  []staleness.Pair
	probes []*probe
	failed atomic.Int64 // probes
}

// probeFor starts probes at a steady rate, and waits for them. It ends early once too many have
// failed for the rest to make up for it, as when a node goes down.
func (r *run) probeFor(ctx context.Context, length time.Duration, report *staleness.Report) {
	ranges := make([]time.Duration, len(r.pairs))
	for i, p := range r.pairs {
		ranges[i] = delayRange(find(report, p.W, p.R).Curve)
	}
	permits := make(chan struct{}, maxInFlight)
	var inFlight sync.WaitGroup
	defer inFlight.Wait()
	mayFail := int64(maxFailedShare * r.Duration.Seconds() * float64(r.Rate))
	// Not a ticker: that would drop probes whenever this process is late, and samples would be short.
	due := time.Now()
	for end := due.Add(length); time.Now().Before(end); due = due.Add(time.Second / time.Duration(r.Rate)) {
		if conc.Sleep(ctx, time.Until(due)) != nil {
			return
		}
		if r.failed.Load() > mayFail {
			return
		}
		x := r.plan(ranges)
		permits <- struct{}{}
		inFlight.Go(func() {
			x.err = r.prober.send(ctx, x)
			if x.err != nil {
				r.failed.Add(1)
			}
			<-permits
		})
	}
}

// plan adds the next probe.
func (r *run) plan(ranges []time.Duration) *probe {
	x := &probe{number: len(r.probes), pair: len(r.probes) % len(r.pairs), writer: r.Rand.IntN(len(r.Nodes))}
	x.w = r.pairs[x.pair].W
	x.r = r.pairs[x.pair].R
	x.reader = (x.writer + 1 + r.Rand.IntN(max(1, len(r.Nodes)-1))) % len(r.Nodes)
	// Squaring favors short delays: the bound is a tail, and most lags are far below it.
	share := r.Rand.Float64()
	x.delay = time.Duration(share * share * float64(ranges[x.pair]))
	r.probes = append(r.probes, x)
	return x
}

// delayRange is twice the time after which all but one in a thousand writes are visible. It uses
// the curve, since a bound needs more samples than there may be.
func delayRange(curve staleness.Curve) time.Duration {
	var seconds float64
	for _, p := range curve {
		seconds = p.Seconds
		if p.Bound <= 0.001 {
			break
		}
	}
	return min(max(time.Duration(2*seconds*float64(time.Second)), minDelayRange), maxDelayRange)
}

// failure says why the run cannot be judged. A few probes may fail, and are counted.
func (r *run) failure(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var last error
	for _, x := range r.probes {
		if x.err != nil {
			last = x.err
		}
	}
	if failed := r.failed.Load(); float64(failed) > maxFailedShare*float64(len(r.probes)) {
		return fmt.Errorf("%d of %d probes failed: %w", failed, len(r.probes), last)
	}
	return nil
}

// find returns the zero Pair if a report lacks the levels.
func find(r *staleness.Report, w, read string) staleness.Pair {
	for _, p := range r.Pairs {
		if p.W == w && p.R == read {
			return p
		}
	}
	return staleness.Pair{}
}
