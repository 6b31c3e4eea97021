package coordinator

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator/tablemetrics"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// outcomeCounters count each request once, by how it ended. request_errors_total cannot give a rate of
// failures, because it counts a write once for each of its mutation batches.
type outcomeCounters struct {
	requests *prometheus.CounterVec
	ok       [ops]prometheus.Counter
	failures *prometheus.CounterVec
	tasks    *prometheus.CounterVec
}

func newOutcomeCounters(set *metric.Set) *outcomeCounters {
	o := &outcomeCounters{
		requests: set.Counters("requests_total", "Clients' requests that this node coordinated, by operation and outcome: ok, failed, "+
			"invalid (the client's mistake), canceled (by the client) or throttled (by this node, which may retry it).", "op", "outcome"),
		failures: set.Counters("failed_requests_total",
			"Coordinated requests whose outcome was not ok, by operation, consistency level and kind of error.", "op", "level", "kind"),
		tasks: set.Counters("task_requests_total", "Requests of this node's own tasks, by task and outcome. The task admin has backups, restores and merges. "+
			"The coordinator's and the tables' metrics of requests, latency and rows leave these out.", "task", "outcome"),
	}
	// rate() misses the increments with which a series first appears. So the series that alerts
	// use, and the most likely failures, start at zero.
	for op := range ops {
		o.ok[op] = o.requests.WithLabelValues(opNames[op], "ok")
		for _, outcome := range []string{"failed", "invalid", "canceled", "throttled"} {
			o.requests.WithLabelValues(opNames[op], outcome)
		}
	}
	for _, op := range []op{opWrite, opRead} {
		for _, level := range []quorum.Level{quorum.One, quorum.LocalOne, quorum.Quorum, quorum.LocalQuorum, quorum.All} {
			o.failures.WithLabelValues(opNames[op], level.String(), "unavailable")
			o.failures.WithLabelValues(opNames[op], level.String(), "timeout")
		}
	}
	return o
}

// count records how a request ended.
func (o *outcomeCounters) count(op op, level quorum.Level, err error) {
	if err == nil {
		o.ok[op].Inc()
		return
	}
	o.requests.WithLabelValues(opNames[op], outcomeOf(err)).Inc()
	o.failures.WithLabelValues(opNames[op], level.String(), kindOf(err)).Inc()
}

// countTask records a request of the node's own task (conc.WithTask), in place of all other counts.
// Among clients' requests, it would raise alerts on a quiet cluster and dilute failures on a busy one.
func (o *outcomeCounters) countTask(task string, err error) {
	outcome := "ok"
	if err != nil {
		outcome = outcomeOf(err)
	}
	o.tasks.WithLabelValues(task, outcome).Inc()
}

// outcomeOf separates the errors that mean that the cluster is failing from those that do not.
func outcomeOf(err error) string {
	switch kindOf(err) {
	case "client":
		return "invalid"
	case "canceled":
		return "canceled"
	case "overloaded_here":
		return "throttled"
	}
	if skewed, ok := errors.AsType[*SkewedError](err); ok && skewed.Client {
		return "invalid"
	}
	return "failed"
}

// observeRead records a finished request of any operation but a write, and the rows that it returned.
func (c *Coordinator) observeRead(ctx context.Context, o op, level quorum.Level, table uint32, start time.Time, rows int, err error) {
	if task := conc.Task(ctx); task != "" {
		c.metrics.outcomes.countTask(task, err)
		return
	}
	elapsed := time.Since(start)
	c.metrics.observe(o, level, elapsed)
	c.metrics.outcomes.count(o, level, err)
	c.metrics.rowsRead.Add(float64(rows))
	if err != nil {
		c.metrics.countError(o, err)
	}
	if o == opRead && err == nil {
		c.sampleRead(level, table, start, elapsed)
	}
	c.env.TableMetrics.Table(table).Record(o, elapsed, rows, isFailure(err))
}

// observeUpdate records a conditional write as one request, however many attempts and commits it took.
// One whose condition does not hold is ok.
func (c *Coordinator) observeUpdate(ctx context.Context, req *UpdateRequest, start time.Time, rows int, err error) {
	if task := conc.Task(ctx); task != "" {
		c.metrics.outcomes.countTask(task, err)
		return
	}
	elapsed := time.Since(start)
	c.metrics.observe(opWrite, req.Write.Level, elapsed)
	c.metrics.outcomes.count(opWrite, req.Write.Level, err)
	c.metrics.rowsWritten.Add(float64(rows))
	if err != nil {
		c.metrics.countError(opWrite, err)
	}
	c.samplePartition(ctx, &req.Read, nil) // also if the condition does not hold, and no replica sees a write
	c.env.TableMetrics.Table(req.Read.Table.ID).Record(opWrite, elapsed, rows, isFailure(err))
}

// observeUnstamped records a write that has failed before it had rows.
func (c *Coordinator) observeUnstamped(ctx context.Context, level quorum.Level, err error) {
	if task := conc.Task(ctx); task != "" {
		c.metrics.outcomes.countTask(task, err)
		return
	}
	c.metrics.countError(opWrite, err)
	c.metrics.outcomes.count(opWrite, level, err)
}

func isFailure(err error) bool { return err != nil && outcomeOf(err) == "failed" }

// observe records a write that was sent, and the errors of its mutation batches.
func (w *Write) observe() {
	noteFailure(w.tracer, w.result.Err())
	m := w.c.metrics
	if w.task != "" {
		m.outcomes.countTask(w.task, w.result.Err())
		return
	}
	elapsed := time.Since(w.start)
	m.observe(opWrite, w.terms.level, elapsed)
	m.outcomes.count(opWrite, w.terms.level, w.result.Err())
	m.rowsWritten.Add(float64(len(w.rows)))
	for i := range w.result.groups {
		if err := w.result.groups[i].Err; err != nil {
			m.countError(opWrite, err)
		}
	}
	w.observeTables(elapsed, func(r *row) error { return w.result.groups[r.group].Err })
}

// refuse records a write that was not sent, and returns err.
func (w *Write) refuse(err error) error {
	if w.internal {
		return err
	}
	if w.task != "" {
		if w.tries == 0 {
			w.c.metrics.outcomes.countTask(w.task, err)
		}
		return err
	}
	w.c.metrics.countError(opWrite, err)
	if w.tries > 0 {
		return err // the first try accounts for the request
	}
	w.c.metrics.outcomes.count(opWrite, w.terms.level, err)
	if isFailure(err) {
		w.observeTables(time.Since(w.start), func(*row) error { return err })
	}
	return err
}

// tableTally is one table's part of a write.
type tableTally struct {
	table  *tablemetrics.Table
	stored int
	err    error
}

// observeTables records the write once for each table that it has rows of.
func (w *Write) observeTables(elapsed time.Duration, errOf func(*row) error) {
	var tally *tableTally
	for i := range w.rows {
		r := &w.rows[i]
		if i == 0 || r.table != w.rows[i-1].table {
			tally = w.tallyOf(w.c.env.TableMetrics.Table(r.table))
		}
		if err := errOf(r); err != nil {
			tally.err = err
		} else {
			tally.stored++
		}
	}
	for _, t := range w.tallies {
		t.table.Record(opWrite, elapsed, t.stored, isFailure(t.err))
	}
	clear(w.tallies)
	w.tallies = w.tallies[:0]
}

// tallyOf finds or adds a table's tally. The pointer is valid until the next call.
func (w *Write) tallyOf(table *tablemetrics.Table) *tableTally {
	i := slices.IndexFunc(w.tallies, func(t tableTally) bool { return t.table == table })
	if i < 0 {
		i = len(w.tallies)
		w.tallies = append(w.tallies, tableTally{table: table})
	}
	return &w.tallies[i]
}
