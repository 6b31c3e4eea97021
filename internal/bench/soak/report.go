package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/latency"
)

// The verdicts on a run, and on each check.
const (
	Pass       = "pass"
	Loss       = "loss"
	Incomplete = "incomplete"
)

// ErrLoss is the error of a report whose verdict is Loss.
var ErrLoss = errors.New("the cluster or a node's disk has lost, doubled or changed acknowledged writes: keep the ledger, and the nodes' logs and data")

// Report is the result of a run, over all starts of the command. docs/reference/soak.md describes the fields.
type Report struct {
	Verdict string `json:"verdict"`
	Error   string `json:"error,omitempty"` // why the load or the check did not finish

	Run            string    `json:"run"`
	Start          time.Time `json:"start"`
	Seconds        float64   `json:"seconds"`
	PlannedSeconds float64   `json:"planned_seconds"`
	WriteLevel     string    `json:"w"`
	ReadLevel      string    `json:"r"`
	CheckLevel     string    `json:"check_r"`

	Events          int64   `json:"events"` // acknowledged
	PlannedEvents   int64   `json:"planned_events"`
	EventsPerSecond float64 `json:"events_per_second"`
	Expired         int64   `json:"expired"`
	Redelivered     int64   `json:"redelivered"`
	Replicas        int     `json:"replicas"`
	BytesPerEvent   float64 `json:"bytes_per_event,omitempty"` // on all replicas; 0: unknown

	Services map[string]ServiceReport `json:"services"`
	Outages  []Outage                 `json:"outages"`
	Checks   map[string]CheckReport   `json:"checks"`
	Caveats  []string                 `json:"caveats,omitempty"`
}

// ServiceReport sums up one kind of operation.
type ServiceReport struct {
	Operations    int64               `json:"operations"`
	PerSecond     float64             `json:"operations_per_second"`
	Latency       latency.Percentiles `json:"latency_ms"`
	Errors        map[string]int64    `json:"errors"`
	Outages       int64               `json:"outages"`
	OutageSeconds float64             `json:"outage_seconds"`
}

// CheckReport is the result of one check.
type CheckReport struct {
	Verdict  string `json:"verdict"`
	Promised bool   `json:"promised"`
	Findings
}

// Err is nil only for a pass.
func (r *Report) Err() error {
	switch r.Verdict {
	case Pass:
		return nil
	case Loss:
		return ErrLoss
	}
	return fmt.Errorf("no verdict: %s", r.Error)
}

func verdict(defects, complete bool) string {
	switch {
	case defects:
		return Loss
	case complete:
		return Pass
	}
	return Incomplete
}

// report sums up the ledger. failure says why the load or the check did not finish.
func (r *run) report(ctx context.Context, failure error) *Report {
	if ctx.Err() != nil {
		failure = errors.New("interrupted: repeat the command to go on, or check the writes so far with --check")
	}
	l, c := r.ledger, r.cluster.Load()
	report := &Report{
		Verdict:         verdict(l.defects() > 0, failure == nil),
		Run:             r.plan.id(),
		Start:           r.plan.Start,
		Seconds:         l.Elapsed.Seconds(),
		PlannedSeconds:  r.plan.Duration.Seconds(),
		WriteLevel:      r.plan.WriteLevel,
		ReadLevel:       r.plan.ReadLevel,
		CheckLevel:      r.promises.finalLevel,
		Events:          l.acknowledged(),
		PlannedEvents:   r.plan.events(),
		EventsPerSecond: l.perSecond(l.acknowledged()),
		Expired:         l.expired(),
		Redelivered:     l.Redelivered,
		Replicas:        c.replication.total(),
		Services:        l.serviceReports(),
		Outages:         l.Outages,
		Checks:          r.checkReports(),
		Caveats:         r.promises.caveats(),
	}
	if r.unchecked != "" {
		report.Caveats = append(report.Caveats, r.unchecked)
	}
	if failure != nil {
		report.Error = failure.Error()
	}
	// Only the check of the events measures the table after the last write.
	if slices.Contains(r.completed, checkEvents) {
		report.BytesPerEvent = l.bytesPerEvent(c)
	}
	if l.Finished && report.Events < report.PlannedEvents {
		report.Caveats = append(report.Caveats, "The load was behind --rate at its end. Unless an outage explains that, lower --rate or raise --clients.")
	}
	return report
}

func (l *ledger) perSecond(n int64) float64 { return float64(n) / max(l.Elapsed.Seconds(), 1) }

// bytesPerEvent divides the growth of the table by the events that it keeps; 0: unknown.
func (l *ledger) bytesPerEvent(c *cluster) float64 {
	growth := c.eventBytes - l.BytesBefore
	if c.events.Floor != nil && c.events.Floor.After(l.Plan.Start) { // the earlier events are gone
		growth = c.eventBytes
	}
	kept := l.acknowledged() - l.expired()
	if growth <= 0 || kept == 0 {
		return 0
	}
	return float64(growth) / float64(kept)
}

func (l *ledger) serviceReports() map[string]ServiceReport {
	reports := map[string]ServiceReport{}
	for name, s := range l.Services {
		reports[name] = ServiceReport{
			Operations:    s.Latency.Count(),
			PerSecond:     l.perSecond(s.Latency.Count()),
			Latency:       s.Latency.Percentiles(),
			Errors:        s.Errors,
			Outages:       s.Outages,
			OutageSeconds: s.Downtime.Seconds(),
		}
	}
	return reports
}

func (r *run) checkReports() map[string]CheckReport {
	ended := append([]string{checkLiveEvents, checkLiveKeys, checkLiveCounts, checkLiveConditions}, r.completed...)
	reports := map[string]CheckReport{}
	for name, f := range r.ledger.Checks {
		complete := slices.Contains(ended, name) && f.Checked > 0
		reports[name] = CheckReport{Verdict: verdict(len(f.Defects) > 0, complete), Promised: r.promises.covers(name), Findings: *f}
	}
	return reports
}
