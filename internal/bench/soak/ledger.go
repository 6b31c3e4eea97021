package soak

import (
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/latency"
)

// ledger is all that a run remembers. Its size depends on the number of writers, and not of events.
type ledger struct {
	Plan        plan   `json:"plan"`
	ClusterID   string `json:"cluster_id"`
	BytesBefore int64  `json:"bytes_before"` // of dunlin.events

	Elapsed  time.Duration `json:"elapsed_ns"` // under load
	Finished bool          `json:"finished"`
	Removing bool          `json:"removing"` // a cleanup has begun
	// Writing and Consuming are saved before that work begins, and cleared after it has ended. A
	// start that finds one of them set knows that the cluster is ahead of the ledger.
	Writing   bool `json:"writing"`
	Consuming bool `json:"consuming"`

	// Next has each writer's first batch that is not known to be acknowledged.
	Next []int64                 `json:"next"`
	Keys [keyWriters]keyProgress `json:"keys"`
	// Counter is the last count that a conditional write has acknowledged.
	Counter int64 `json:"counter"`
	// LostSyncs has each member's count of lost synced writes, as far as it was judged.
	LostSyncs map[string]int64 `json:"lost_syncs"`
	// Cutoffs has an event's number for each stream: retention may have deleted the events below it.
	// The numbers never fall, because a cutoff that moves back brings no events back.
	Cutoffs []int64 `json:"cutoffs"`
	// Counted is the number of seconds that the live queries have covered.
	Counted int64 `json:"counted"`

	Delivered   []positions `json:"delivered"` // to the group, by stream
	Redelivered int64       `json:"redelivered"`
	// Watermark is a time up to which Delivered has all deliveries; zero: the group may not exist yet.
	Watermark time.Time `json:"watermark"`

	Checks   map[string]*Findings     `json:"checks"`
	Services map[string]*serviceStats `json:"services"`
	Outages  []Outage                 `json:"outages"`
}

func newLedger(p plan) *ledger {
	l := &ledger{
		Plan:      p,
		Cutoffs:   make([]int64, p.streams()),
		Delivered: make([]positions, p.streams()),
		Checks:    map[string]*Findings{},
		Services:  map[string]*serviceStats{},
		Outages:   []Outage{},
	}
	for writer := range p.Clients {
		l.Next = append(l.Next, writer)
	}
	l.addMissingParts()
	return l
}

// addMissingParts completes a new ledger, or one of an earlier release.
func (l *ledger) addMissingParts() {
	if l.LostSyncs == nil {
		l.LostSyncs = map[string]int64{}
	}
	for _, name := range checkNames {
		if l.Checks[name] == nil {
			l.Checks[name] = &Findings{}
		}
	}
	for _, s := range services {
		if l.Services[s.name] == nil {
			l.Services[s.name] = &serviceStats{Latency: latency.New(), Errors: map[string]int64{}}
		}
	}
}

// clone makes a copy that shares no memory with the ledger.
func (l *ledger) clone() *ledger {
	c := *l
	c.Next = slices.Clone(l.Next)
	c.LostSyncs = maps.Clone(l.LostSyncs)
	c.Cutoffs = slices.Clone(l.Cutoffs)
	c.Outages = slices.Clone(l.Outages)
	c.Delivered = slices.Clone(l.Delivered)
	for i, seen := range l.Delivered {
		c.Delivered[i].Gaps = slices.Clone(seen.Gaps)
	}
	c.Checks = map[string]*Findings{}
	for name, original := range l.Checks {
		f := *original
		f.Defects = maps.Clone(f.Defects)
		f.Examples = slices.Clone(f.Examples)
		c.Checks[name] = &f
	}
	c.Services = map[string]*serviceStats{}
	for name, original := range l.Services {
		s := *original
		s.Latency = s.Latency.Clone()
		s.Errors = maps.Clone(s.Errors)
		c.Services[name] = &s
	}
	return &c
}

// allowForKill puts in doubt the writes of keys that a killed command may have sent: see awaitCheckpoint.
func (l *ledger) allowForKill() {
	if !l.Writing {
		return
	}
	for i := range l.Keys {
		l.Keys[i].Sent = l.Keys[i].Acknowledged + keyWritesAhead
	}
	l.Writing = false
}

// acknowledgedIn counts a stream's acknowledged events whose numbers are below n.
func (l *ledger) acknowledgedIn(stream, n int64) int64 {
	next := l.Next[stream%l.Plan.Clients] * l.Plan.Batch
	return l.Plan.below(stream, min(n, next))
}

// acknowledgedBelow is acknowledgedIn for all streams.
func (l *ledger) acknowledgedBelow(n int64) (events int64) {
	for stream := range l.Plan.streams() {
		events += l.acknowledgedIn(stream, n)
	}
	return events
}

func (l *ledger) acknowledged() int64 { return l.acknowledgedBelow(l.Plan.events()) }

// required is the positions of a stream that are acknowledged, and have not expired.
func (l *ledger) required(stream int64) span {
	return span{l.acknowledgedIn(stream, l.Cutoffs[stream]), l.acknowledgedIn(stream, l.Plan.events())}
}

func (l *ledger) expired() (events int64) {
	for stream := range l.Plan.streams() {
		events += l.required(stream).From
	}
	return events
}

// undelivered counts the required events for which the group still waits.
func (l *ledger) undelivered() (events int64) {
	for stream := range l.Plan.streams() {
		for _, gap := range l.Delivered[stream].lacks(l.required(stream)) {
			events += gap.length()
		}
	}
	return events
}

// expiredSeconds counts the run's first seconds, of which some event may have expired.
func (l *ledger) expiredSeconds() int64 { return ceilDiv(slices.Max(l.Cutoffs), l.Plan.Rate) }

// completeSeconds counts the run's first seconds, of which all events are acknowledged.
func (l *ledger) completeSeconds() int64 { return slices.Min(l.Next) * l.Plan.Batch / l.Plan.Rate }

// begunSeconds counts the seconds that cover all acknowledged events.
func (l *ledger) begunSeconds() int64 { return ceilDiv(slices.Max(l.Next)*l.Plan.Batch, l.Plan.Rate) }

func (l *ledger) defects() (n int64) {
	for _, f := range l.Checks {
		for _, count := range f.Defects {
			n += count
		}
	}
	return n
}
