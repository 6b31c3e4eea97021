package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/pace"
	"github.com/dunlindb/dunlin/coordinator/quorum"
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/measure/tablemetrics"
	"github.com/dunlindb/dunlin/wire"
)

// op is an operation in metrics.
type op = tablemetrics.Op

const (
	opWrite   = tablemetrics.Write
	opRead    = tablemetrics.Read
	opList    = tablemetrics.List
	opChanges = tablemetrics.Changes
	opScan    = tablemetrics.Scan
	ops       = tablemetrics.Ops
)

var opNames = tablemetrics.OpNames

// metrics are the coordinator's counters. What the hot path counts is looked up
// once.
type metrics struct {
	duration    [ops][quorum.Levels]prometheus.Observer
	pacer       *pace.Pacer
	outcomes    *outcomeCounters
	paxos       *paxosMetrics
	errors      *prometheus.CounterVec
	retries     *prometheus.CounterVec
	hedges      *prometheus.CounterVec
	missedCodes []prometheus.Counter // by wire.Code
	dead        prometheus.Counter
	deliveries  prometheus.Counter
	lateGroups  prometheus.Counter
	batches     *prometheus.CounterVec
	rowsWritten prometheus.Counter
	rowsRead    prometheus.Counter
	mismatches  prometheus.Counter
	shortReads  prometheus.Counter
	scanRounds  prometheus.Counter
	rawRounds   prometheus.Counter
	conflicts   prometheus.Counter

	repairs        *prometheus.CounterVec
	repairFailures *prometheus.CounterVec
	repairedRows   prometheus.Counter
	repairsShed    prometheus.Counter
}

func newMetrics(r prometheus.Registerer, a *admission, p *pace.Pacer) (*metrics, error) {
	outcomes, outcomesErr := newOutcomeCounters(r)
	paxos, paxosErr := newPaxosMetrics(r)
	if err := errors.Join(outcomesErr, paxosErr); err != nil {
		return nil, err
	}
	m := &metrics{pacer: p, outcomes: outcomes, paxos: paxos}
	duration := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "dunlin_coordinator_request_duration_seconds",
		Help:                            "Latency of the requests that this node coordinates, by operation and consistency level.",
		Buckets:                         []float64{.0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10},
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"op", "level"})
	m.errors = counters("request_errors_total", "Coordinated requests or mutation batches that failed, by operation and kind of error.", "op", "kind")
	m.retries = counters("catalog_retries_total", "Coordinated requests retried with a newer catalog, by operation.", "op")
	m.hedges = counters("hedges_total", "Speculative requests sent to another replica because one was slow or failed, by operation and reason.", "op", "reason")
	missed := counters("replica_writes_missed_total", "Rows that a replica did not acknowledge, by reason. Hints or anti-entropy deliver them later.", "reason")
	m.rowsWritten = counter("rows_written_total", "Rows that this node sent to replicas as coordinator, each counted once.")
	m.lateGroups = counter("late_groups_total", "Batches of appends that were written again because they arrived behind the tail watermark.")
	m.batches = counters("logged_batches_total", "Logged batches that this node coordinated, by outcome: done, left (for the batchlog replicas to replay) or not_logged.", "outcome")
	m.deliveries = counter("deliveries_total", "Write batches sent to replica sets. Concurrent writes to the same replicas share one.")
	m.rowsRead = counter("rows_read_total", "Rows returned by the reads that this node coordinated.")
	m.mismatches = counter("digest_mismatches_total", "Reads for which replicas returned different data.")
	m.shortReads = counter("short_read_requests_total", "Follow-up requests to replicas whose rows did not fill a page after merging (short-read protection).")
	m.scanRounds = counter("scan_legs_total", "Rounds of requests to replicas made by table scans. A page takes one or more.")
	m.rawRounds = counter("scan_raw_legs_total", "Scan rounds that the coordinator had to merge and filter itself, because replicas disagreed.")
	m.conflicts = counter("conflicts_total", "Rows read from append-only tables that have two different payloads under one id.")
	m.repairs = counters("read_repairs_total", "Reads that found stale replicas and repaired them, by mode.", "mode")
	m.repairFailures = counters("read_repair_failures_total", "Read repair batches that a replica did not acknowledge, by reason.", "reason")
	m.repairedRows = counter("read_repair_rows_total", "Rows sent to replicas by read repair.")
	m.repairsShed = counter("read_repairs_shed_total", "Asynchronous read repairs skipped because too many were in progress. Anti-entropy repairs those rows.")
	for _, c := range []prometheus.Collector{
		m.batches, m.conflicts, m.repairs, m.repairFailures, m.repairedRows, m.repairsShed, m.scanRounds, m.rawRounds,
		duration, m.errors, m.retries, m.hedges, missed, m.deliveries, m.lateGroups, m.rowsWritten, m.rowsRead, m.mismatches, m.shortReads,
		gauge("writes_in_flight_bytes", "Bytes of writes whose clients are waiting for a response.", func() float64 {
			n, _, _ := a.Load()
			return float64(n)
		}),
		gauge("writes_straggling_bytes", "Bytes of acknowledged writes that still wait for their remaining replicas.", func() float64 {
			_, n, _ := a.Load()
			return float64(n)
		}),
		gauge("reads_in_flight", "Reads and listings that this node is coordinating.", func() float64 {
			_, _, n := a.Load()
			return float64(n)
		}),
	} {
		if err := r.Register(c); err != nil {
			return nil, err
		}
	}
	if err := paceGauges(r, p); err != nil {
		return nil, err
	}
	m.missedCodes = []prometheus.Counter{nil} // wire.OK is no miss
	for code := wire.OK + 1; code <= wire.Unreachable; code++ {
		m.missedCodes = append(m.missedCodes, missed.WithLabelValues(code.String()))
	}
	m.dead = missed.WithLabelValues("dead")
	for o := range ops {
		for i := range quorum.Levels {
			m.duration[o][i] = duration.WithLabelValues(opNames[o], quorum.Level(i).String())
		}
	}
	return m, nil
}

// paceGauges show what the pace of moving data follows.
func paceGauges(r prometheus.Registerer, p *pace.Pacer) error {
	var errs error
	for kind, requests := range []string{pace.Reads: "reads", pace.Writes: "writes"} {
		for _, g := range []struct {
			name, help string
			value      func(pace.Kind) float64
		}{
			{"p99_moving_seconds", "99th percentile of request latency during rebalancing; 0 if no data is moving or there are too few requests.", p.Moving},
			{"p99_usual_seconds", "99th percentile of request latency while no data is moving: the baseline for rebalance.latency_percent.", p.Usual},
		} {
			errs = errors.Join(errs, r.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "dunlin_coordinator_" + g.name, Help: g.help, ConstLabels: prometheus.Labels{"requests": requests},
			}, func() float64 { return g.value(pace.Kind(kind)) })))
		}
	}
	return errs
}

func counters(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "dunlin_coordinator_" + name, Help: help}, labels)
}

func counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "dunlin_coordinator_" + name, Help: help})
}

func gauge(name, help string, f func() float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "dunlin_coordinator_" + name, Help: help}, f)
}

// observe records how long a request took.
func (m *metrics) observe(o op, l quorum.Level, d time.Duration) {
	m.duration[o][l].Observe(d.Seconds())
	if o == opWrite {
		m.pacer.Observe(pace.Writes, d)
	} else if o != opScan { // which takes as long as its table is large
		m.pacer.Observe(pace.Reads, d)
	}
}

// countError counts the failure of a request, or of one mutation batch of a write.
func (m *metrics) countError(o op, err error) {
	m.errors.WithLabelValues(opNames[o], kindOf(err)).Inc()
}

// missed counts rows that a replica did not take.
func (m *metrics) missed(code wire.Code, rows int) {
	if code != wire.OK && int(code) < len(m.missedCodes) {
		m.missedCodes[code].Add(float64(rows))
	}
}

// missedDead counts rows that were not sent to a dead replica.
func (m *metrics) missedDead(rows int) { m.dead.Add(float64(rows)) }

// kindOf names an error for metrics.
func kindOf(err error) string {
	overloaded, isOverloaded := errors.AsType[*quorum.OverloadedError](err)
	switch {
	case is[*quorum.UnavailableError](err):
		return "unavailable"
	case is[*quorum.TimeoutError](err):
		return "timeout"
	case isOverloaded && overloaded.Local:
		return "overloaded_here"
	case isOverloaded:
		return "overloaded"
	case is[*SkewedError](err):
		return "skewed"
	case is[*quorum.LevelError](err), is[*quorum.UnknownTableError](err), is[*CursorError](err), is[*TooLargeError](err),
		errors.Is(err, ErrSerialNeedsUpgrade):
		return "client"
	case errors.Is(err, hlc.ErrCeiling):
		return "clock_ceiling"
	case errors.Is(err, ErrStopping), errors.Is(err, ErrNoCatalog):
		return "not_serving"
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return "canceled"
	}
	return "other"
}

// is reports whether err wraps an error of type E.
func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
