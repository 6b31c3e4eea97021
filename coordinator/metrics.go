package coordinator

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/pace"
	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/quorum"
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
	bundled     prometheus.Counter
	lateGroups  prometheus.Counter
	superseded  prometheus.Counter
	batches     *prometheus.CounterVec
	rowsWritten prometheus.Counter
	rowsRead    prometheus.Counter
	mismatches  prometheus.Counter
	manyReads   *prometheus.CounterVec
	shortReads  prometheus.Counter
	scanRounds  prometheus.Counter
	rawRounds   prometheus.Counter
	conflicts   prometheus.Counter

	queryRounds           prometheus.Counter
	unfilteredQueryRounds prometheus.Counter
	confirmedQueryRounds  prometheus.Counter
	queryThrottled        prometheus.Counter

	blockRows     prometheus.Counter
	blockFailures prometheus.Counter

	repairs        *prometheus.CounterVec
	repairFailures *prometheus.CounterVec
	repairedRows   prometheus.Counter
	repairsShed    prometheus.Counter
}

func newMetrics(r prometheus.Registerer, a *admission, p *pace.Pacer) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_coordinator_")
	m := &metrics{pacer: p, outcomes: newOutcomeCounters(set), paxos: newPaxosMetrics(set)}
	duration := metric.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "dunlin_coordinator_request_duration_seconds",
		Help:                            "Latency of the requests that this node coordinates, by operation and consistency level.",
		Buckets:                         []float64{.0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10},
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"op", "level"}))
	m.errors = set.Counters("request_errors_total", "Coordinated requests or mutation batches that failed, by operation and kind of error.", "op", "kind")
	m.retries = set.Counters("catalog_retries_total", "Coordinated requests retried with a newer catalog, by operation.", "op")
	m.hedges = set.Counters("hedges_total", "Speculative requests sent to another replica because one was slow or failed, by operation and reason.", "op", "reason")
	missed := set.Counters("replica_writes_missed_total", "Rows that a replica did not acknowledge, by reason. Hints or anti-entropy deliver them later.", "reason")
	m.rowsWritten = set.Counter("rows_written_total", "Rows that this node sent to replicas as coordinator, each counted once.")
	m.blockRows = set.Counter("block_rows_total", "Rows that this node sent to replicas in blocks, which it packs once for all of them. Compare with dunlin_coordinator_rows_written_total.")
	m.blockFailures = set.Counter("block_failures_total", "Blocks that did not match their rows, and were sent as rows instead. The cause is faulty memory or a bug.")
	m.lateGroups = set.Counter("late_groups_total", "Batches of appends that were written again because they arrived behind the tail watermark.")
	m.superseded = set.Counter("superseded_writes_total", "Writes for which a replica held a newer timestamp. The node or the client writes them again, above that timestamp.")
	m.batches = set.Counters("logged_batches_total", "Logged batches that this node coordinated, by outcome: done, left (for the batchlog replicas to replay) or not_logged.", "outcome")
	m.deliveries = set.Counter("deliveries_total", "Write batches sent to replica sets. Concurrent writes to the same replicas share one.")
	m.bundled = set.Counter("bundled_groups_total", "Mutation batches that shared a request to a replica with those of other replica sets, counted for each replica.")
	m.rowsRead = set.Counter("rows_read_total", "Rows returned by the reads that this node coordinated.")
	m.mismatches = set.Counter("digest_mismatches_total", "Reads for which replicas returned different data.")
	m.manyReads = set.Counters("shared_reads_total", "Reads of POST /v1/read and of CQL's IN that this node tried to send to replicas together, by consistency level and outcome: "+
		"served, or repeated by itself, mostly because the replicas differed or the response was full.", "level", "outcome")
	m.shortReads = set.Counter("short_read_requests_total", "Follow-up requests to replicas whose rows did not fill a page after merging (short-read protection).")
	m.scanRounds = set.Counter("scan_legs_total", "Rounds of requests to replicas made by table scans. A page takes one or more.")
	m.rawRounds = set.Counter("scan_raw_legs_total", "Scan rounds that the coordinator had to merge and filter itself, because replicas disagreed.")
	m.queryRounds = set.Counter("query_rounds_total", "Rounds of requests to replicas made by queries.")
	m.unfilteredQueryRounds = set.Counter("query_unfiltered_rounds_total", "Query rounds in which replicas sent their events to be compared, because their digests differed.")
	m.confirmedQueryRounds = set.Counter("query_confirmed_rounds_total", "Query rounds that needed only one replica's scan, because anti-entropy had shown that this replica has all events of a quorum.")
	m.queryThrottled = set.Counter("query_throttled_seconds_total", "Time that query rounds waited to stay within the replicas' query.cpu_percent. A query has several rounds at once.")
	m.conflicts = set.Counter("conflicts_total", "Rows read from append-only tables that have two different payloads under one id.")
	m.repairs = set.Counters("read_repairs_total", "Reads that found stale replicas and repaired them, by mode.", "mode")
	m.repairFailures = set.Counters("read_repair_failures_total", "Read repair batches that a replica did not acknowledge, by reason.", "reason")
	m.repairedRows = set.Counter("read_repair_rows_total", "Rows sent to replicas by read repair.")
	m.repairsShed = set.Counter("read_repairs_shed_total", "Asynchronous read repairs skipped because too many were in progress. Anti-entropy repairs those rows.")
	set.GaugeFunc("writes_in_flight_bytes", "Bytes of writes whose clients are waiting for a response.", func() float64 {
		n, _, _ := a.Load()
		return float64(n)
	})
	set.GaugeFunc("writes_straggling_bytes", "Bytes of acknowledged writes that still wait for their remaining replicas.", func() float64 {
		_, n, _ := a.Load()
		return float64(n)
	})
	set.GaugeFunc("reads_in_flight", "Reads and listings that this node is coordinating.", func() float64 {
		_, _, n := a.Load()
		return float64(n)
	})
	paceGauges(set, p)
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
	return m, set.Err()
}

// paceGauges show what the pace of moving data follows.
func paceGauges(set *metric.Set, p *pace.Pacer) {
	for kind, requests := range []string{pace.Reads: "reads", pace.Writes: "writes"} {
		for _, g := range []struct {
			name, help string
			value      func(pace.Kind) float64
		}{
			{"p99_moving_seconds", "99th percentile of request latency during rebalancing; 0 if no data is moving or there are too few requests.", p.Moving},
			{"p99_usual_seconds", "99th percentile of request latency while no data is moving: the baseline for rebalance.latency_percent.", p.Usual},
		} {
			metric.Add(set, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "dunlin_coordinator_" + g.name, Help: g.help, ConstLabels: prometheus.Labels{"requests": requests},
			}, func() float64 { return g.value(pace.Kind(kind)) }))
		}
	}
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
	case is[*quorum.LevelError](err), is[*quorum.UnknownTableError](err), is[*CursorError](err), is[*TooLargeError](err):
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
