package soak

import (
	"context"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/bench/latency"
)

// service is a kind of operation. It has an outage while operations wait, and none succeeds.
type service struct {
	name string
	// shortestOutage tells an outage from a slow response.
	shortestOutage time.Duration
}

var (
	appends           = service{"appends", 2 * time.Second}
	keyWrites         = service{"key_writes", 2 * time.Second}
	conditionalWrites = service{"conditional_writes", 10 * time.Second}
	reads             = service{"reads", 2 * time.Second}
	queries           = service{"queries", 10 * time.Second}
	deliveries        = service{"deliveries", 10 * time.Second}

	services = []service{appends, keyWrites, conditionalWrites, reads, queries, deliveries}
)

// outagesMax bounds the list of outages. The sums of each service include the later outages too.
const outagesMax = 1000

// Outage is a period without service.
type Outage struct {
	Service string    `json:"service"`
	Start   time.Time `json:"start"`
	Seconds float64   `json:"seconds"`
	// Ended is false if the load stopped first.
	Ended bool   `json:"ended"`
	Error string `json:"error,omitempty"` // the kind of the last error
}

// serviceStats is the ledger's record of a service.
type serviceStats struct {
	Latency  latency.Histogram `json:"latency"`
	Errors   map[string]int64  `json:"errors"` // by kind
	Outages  int64             `json:"outages"`
	Downtime time.Duration     `json:"downtime_ns"`

	waiting   int64         // operations, or for deliveries events
	since     time.Time     // of the last success, or of the first wait after it
	lastError error         // since then
	recorded  time.Duration // of the present outage; 0: there is none
	index     int           // of that outage in ledger.Outages, unless the list is full
}

func (s *serviceStats) setWaiting(n int64, now time.Time) {
	if s.waiting == 0 {
		s.since = now
	}
	s.waiting = n
}

// extendOutage records a service's outage up to now, if it has one. It returns a line for the log
// if the outage is new.
func (l *ledger) extendOutage(of service, now time.Time) (news string) {
	s := l.Services[of.name]
	length := now.Sub(s.since)
	if s.waiting == 0 || length < max(of.shortestOutage, s.recorded) {
		return ""
	}
	outage := Outage{Service: of.name, Start: s.since.UTC().Truncate(time.Millisecond), Seconds: length.Seconds()}
	cause := "no response"
	if s.lastError != nil {
		outage.Error = client.Kind(s.lastError)
		cause = s.lastError.Error()
	}
	if s.recorded == 0 {
		news = fmt.Sprintf("%s: no service since %s: %.300s", of.name, s.since.Format(time.TimeOnly), cause)
		s.Outages++
		s.index = len(l.Outages)
		if s.index < outagesMax {
			l.Outages = append(l.Outages, outage)
		}
	}
	if s.index < outagesMax {
		l.Outages[s.index] = outage
	}
	s.Downtime += length - s.recorded
	s.recorded = length
	return news
}

// served records a success. It returns a line for the log if that ends an outage.
func (l *ledger) served(of service, now time.Time) (news string) {
	l.extendOutage(of, now)
	s := l.Services[of.name]
	if s.recorded > 0 {
		news = fmt.Sprintf("%s: service is back after %.1f s", of.name, s.recorded.Seconds())
		if s.index < outagesMax {
			l.Outages[s.index].Ended = true
		}
	}
	s.since = now
	s.lastError = nil
	s.recorded = 0
	return news
}

// operate repeats an operation of the load until it succeeds. The latency counts from when the
// operation was due, so that a stall is charged to every operation that it has held up.
func (r *run) operate(ctx context.Context, of service, due time.Time, request func() error) error {
	r.update(func(l *ledger) {
		s := l.Services[of.name]
		s.setWaiting(s.waiting+1, time.Now())
	})
	err := retry(ctx, forever, func() error {
		err := request()
		if err != nil && ctx.Err() == nil {
			r.countError(of, err)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", of.name, err)
	}
	took := time.Since(due)
	r.announce(func(l *ledger) string {
		news := l.served(of, time.Now())
		l.Services[of.name].waiting--
		l.Services[of.name].Latency.Add(took)
		return news
	})
	return nil
}

func (r *run) countError(of service, err error) {
	r.update(func(l *ledger) {
		l.Services[of.name].Errors[client.Kind(err)]++
		l.Services[of.name].lastError = err
	})
}
