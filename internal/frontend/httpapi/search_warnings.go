package httpapi

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	engine "github.com/dunlindb/dunlin/internal/query"
)

// headerWarnings carries the warnings of a write, and those of a query in NDJSON, whose body has only events.
const headerWarnings = "Dunlin-Warnings"

// The limits of the sample that explains an empty result.
const (
	causeSampleBytes = 256 << 10
	causeSampleTime  = time.Second
	// causeSampleTimeMin is the least time in which a read is worth trying.
	causeSampleTimeMin = 100 * time.Millisecond
)

// warnings returns the likely causes of a surprising result.
func (s *search) warnings(ctx context.Context, events []engine.Event, series []logql.Series) (warnings []string) {
	if s.Page.After != nil { // the first page had them, and a later page may be empty without a cause
		return nil
	}
	sample := func(selector string) []causes.Event { return firstEvents(s.sample(ctx, selector)) }
	hasPushed := func(label string) bool { return s.hasPushed(ctx, label) }
	result := causes.Result{Events: firstEvents(events), Series: series, Sample: sample, Tenant: s.Tenant, HasPushed: hasPushed}
	if s.isScrape() { // nobody looks at its result, so an empty one does not speak for itself
		result.SelectsNothing = func(selector string) bool {
			events, known := s.newest(ctx, selector, 1)
			return known && len(events) == 0
		}
	}
	lacksPushed := false
	for i, program := range s.Programs {
		matched := len(events) > 0
		if s.Metric != nil {
			matched = s.options.Progress.Matched(i)
			result.Matched = append(result.Matched, matched)
		}
		lacksPushed = lacksPushed || (!matched && program.OnLabels())
	}
	if lacksPushed {
		warnings = s.rejectionWarnings(ctx)
	}
	for _, text := range s.Texts {
		warnings = append(warnings, causes.Warnings(text, result)...)
	}
	return warnings
}

func firstEvents(events []engine.Event) (first []causes.Event) {
	for _, e := range events[:min(len(events), causes.SampleEvents)] {
		first = append(first, causes.Event{Stream: e.Stream, Type: e.Type, Data: e.Data})
	}
	return first
}

// sample returns some events by which to judge the fields of a query.
func (s *search) sample(ctx context.Context, selector string) []engine.Event {
	if s.options.Progress.Examined() == 0 {
		return nil
	}
	events, _ := s.newest(ctx, selector, causes.SampleEvents)
	return events
}

// newest returns the newest events of a selector in the query's times, with the caller's rights.
// The query already has its result, so a read that fails or is slow costs only a warning.
func (s *search) newest(ctx context.Context, selector string, limit int) (_ []engine.Event, known bool) {
	query, err := logql.ParseFor(s.Tenant, selector)
	allowed := s.sampleTime()
	if err != nil || allowed < causeSampleTimeMin {
		return nil, false
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(allowed, cancel).Stop() // a deadline would count as a timeout of replicas

	request := engine.LogsRequest{Options: s.options, Program: query.Programs()[0], Backward: true, Limit: limit, MaxBytes: causeSampleBytes}
	request.From, request.To = s.EventTimes()
	request.Progress = nil // the response tells what the query itself has examined
	request.Hold = func(bytes int) error { return s.hold(ctx, bytes) }
	request.Program.InterruptOn(ctx.Done())
	page, err := s.handler.engine.Logs(ctx, &request)
	if err != nil {
		return nil, false
	}
	return page.Events, ctx.Err() == nil // an interrupted program has no valid result
}

// sampleTime is how long one read for a warning may take. It leaves half of the request's remaining
// time, so that a scrape with a short timeout neither fails for its warnings nor loses them.
func (s *search) sampleTime() time.Duration {
	return min(causeSampleTime, (s.Timeout-time.Since(s.began))/2)
}

// hasPushed has the limits of a sample, and is true if it cannot tell.
func (s *search) hasPushed(ctx context.Context, label string) bool {
	allowed := s.sampleTime()
	if allowed < causeSampleTimeMin {
		return true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(allowed, cancel).Stop()
	found, err := s.describer(ctx).HasPushed(ctx, label)
	return found || err != nil
}

// failureRemarks counts the marked events of a page, for a client that does not count them itself.
func failureRemarks(events []engine.Event) []string {
	failures := causes.Failures{}
	for i := range events {
		failures.Add(events[i].Failure)
	}
	return failures.Remarks()
}
