// Package turns measures several clusters under one load. A shared machine's speed changes within
// seconds, so the clusters take shuffled turns of a fraction of a second.
//
// No cluster is paused. All CPU that it takes until it is idle again counts, except what an idle
// cluster would have taken outside its turns.
package turns

import (
	"cmp"
	"context"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

const (
	idleLength = 10 * time.Second // a round of Dunlin's anti-entropy
	// A turn ends with the first quietInterval in which its nodes were quiet, or after quietLimit.
	// Otherwise a lagging replica or a flush would slow down the next cluster's turn.
	quietInterval = 20 * time.Millisecond
	quietLimit    = time.Second
)

// Nodes is the part of a servers.Group that a measurement needs.
type Nodes interface {
	Usage() servers.Usage
	ResetPeakMemory() error
	AwaitQuietFor(ctx context.Context, interval, limit time.Duration) error
	Check() error
}

// IdleCores returns how many cores a cluster uses without requests. Its earlier work must have finished.
func IdleCores(ctx context.Context, nodes Nodes) (float64, error) {
	before, began := nodes.Usage(), time.Now()
	err := servers.Sleep(ctx, idleLength)
	return float64(nodes.Usage().Since(before).CPU) / float64(time.Since(began)), err
}

// Contender is a cluster under a load.
type Contender struct {
	Nodes     Nodes
	IdleCores float64
	// Turn sends the requests of one turn, and waits for their responses.
	Turn func(context.Context) (loop.Result, error)
	// Settle waits for the work that the turns have left.
	Settle func(context.Context) error
}

// Measurement is what a contender did in one round.
type Measurement struct {
	Err error // has ended its round; the other fields are then incomplete

	Requests   loop.Result   // of all turns
	TurnMicros []float64     // of the nodes' CPU for a request, in each turn
	Busy       time.Duration // while requests were sent
	Used       servers.Usage // without the idle CPU outside Busy
	Deferred   time.Duration // the part of Used.CPU outside Busy
	ClientCPU  time.Duration

	busyCPU time.Duration
}

// Round gives each contender so many turns, and then lets all settle at the same time.
// A contender that fails gets no more turns, and the others go on.
func Round(ctx context.Context, contenders []Contender, turns int) []Measurement {
	all, before := make([]Measurement, len(contenders)), make([]servers.Usage, len(contenders))
	began := time.Now()
	for i, c := range contenders {
		all[i].Err, before[i] = c.Nodes.ResetPeakMemory(), c.Nodes.Usage()
	}
	for range turns {
		for _, i := range rand.Perm(len(contenders)) {
			if m := &all[i]; m.Err == nil {
				m.Err = m.turn(ctx, contenders[i])
			}
		}
	}
	var settling sync.WaitGroup
	for i, c := range contenders {
		if m := &all[i]; m.Err == nil {
			settling.Go(func() { m.Err = m.finish(ctx, c, before[i], began) })
		}
	}
	settling.Wait()
	return all
}

func (m *Measurement) turn(ctx context.Context, c Contender) error {
	before := c.Nodes.Usage()
	clientBefore, began := servers.ProcessCPU(os.Getpid()), time.Now()
	got, err := c.Turn(ctx)
	m.Busy += time.Since(began)
	m.ClientCPU += servers.ProcessCPU(os.Getpid()) - clientBefore
	m.busyCPU += c.Nodes.Usage().Since(before).CPU
	m.Requests.Add(got)
	if err := cmp.Or(c.Nodes.Check(), err); err != nil {
		return err
	}
	err = c.Nodes.AwaitQuietFor(ctx, quietInterval, quietLimit)
	m.TurnMicros = append(m.TurnMicros, micros(c.Nodes.Usage().Since(before).CPU)/float64(got.Succeeded()))
	return err
}

func (m *Measurement) finish(ctx context.Context, c Contender, before servers.Usage, began time.Time) error {
	err := c.Settle(ctx)
	m.Used = c.Nodes.Usage().Since(before)
	m.Used.CPU -= time.Duration(c.IdleCores * float64(time.Since(began)-m.Busy))
	m.Deferred = max(0, m.Used.CPU-m.busyCPU)
	slices.Sort(m.Requests.Latencies)
	return cmp.Or(c.Nodes.Check(), err)
}

func micros(d time.Duration) float64 { return d.Seconds() * 1e6 }

// Load is what a result depends on, besides its measurement.
type Load struct {
	Name   string
	Batch  int     // events in a request
	Rate   float64 // events a second; 0: the top rate
	Writes bool
}

// Result returns the figures for one event. The top rate of writes pays for the work that they have left.
func (m *Measurement) Result(system string, l Load) report.Result {
	count := m.Requests.Succeeded() * int64(l.Batch)
	events := float64(count)
	millis := func(percent float64) float64 { return m.Requests.Percentile(percent).Seconds() * 1e3 }
	r := report.Result{
		System: system, Load: l.Name, Offered: l.Rate,
		Count: count, Failed: m.Requests.Failed, Unsent: m.Requests.Unsent, PerSecond: events / m.Busy.Seconds(),
		P50: millis(50), P99: millis(99), P999: millis(99.9),
		CPU: micros(m.Used.CPU) / events, JIT: micros(m.Used.JIT) / events, ClientCPU: micros(m.ClientCPU) / events,
		Written: float64(m.Used.Written) / events, Memory: float64(m.Used.Memory) / (1 << 20), Deferred: m.Deferred.Seconds(),
	}
	switch {
	case l.Rate > 0: // a turn ends with its last response, which may come before the next request would be due
		r.PerSecond = min(r.PerSecond, l.Rate)
	case l.Writes:
		r.Burst, r.PerSecond = r.PerSecond, report.SustainedRate(events, m.Busy, m.Deferred, runtime.NumCPU())
	}
	return r
}
