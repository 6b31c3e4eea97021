package coordinator

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/metric"
)

// paxosMetrics count the work of proposers.
type paxosMetrics struct {
	decided, preempted, failed  prometheus.Counter
	updates                     prometheus.Counter
	settledReads, proposedReads prometheus.Counter
	recoveries                  prometheus.Counter
}

func newPaxosMetrics(set *metric.Set) *paxosMetrics {
	attempts := set.Counters("paxos_attempts_total",
		"Paxos ballots for conditional writes and serial reads, by outcome: decided, preempted (by another coordinator) or failed.", "outcome")
	reads := set.Counters("serial_reads_total",
		"Serial reads, by path: direct (one round, no write) or paxos (replicas differed, or a conditional write was in progress).", "path")
	return &paxosMetrics{
		decided:       attempts.WithLabelValues("decided"),
		preempted:     attempts.WithLabelValues("preempted"),
		failed:        attempts.WithLabelValues("failed"),
		settledReads:  reads.WithLabelValues("direct"),
		proposedReads: reads.WithLabelValues("paxos"),
		updates:       set.Counter("paxos_statements_total", "Conditional writes and serial reads in decided ballots. Concurrent ones on a partition share a ballot."),
		recoveries:    set.Counter("paxos_recoveries_total", "Proposals that this node completed because their coordinator had left them pending."),
	}
}

func (m *paxosMetrics) countAttempt(updates int, err error) {
	_, preempted := errors.AsType[*preemptedError](err)
	switch {
	case err == nil:
		m.decided.Inc()
		m.updates.Add(float64(updates))
	case preempted:
		m.preempted.Inc()
	default:
		m.failed.Inc()
	}
}
