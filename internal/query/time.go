package query

import (
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/query/labelset"
	"github.com/dunlindb/dunlin/internal/query/logql"
	"github.com/dunlindb/dunlin/internal/query/round"
)

// This file bounds queries by time. A pushed line has every nanosecond, and other events have steps
// of 100 ns. Replicas of any release take any two ids as a span, so a log query needs no new rules.

// TimeOf returns the time by which a log query selects an event, and with which it shows the event.
func TimeOf(stream []byte, id event.ID) time.Time {
	if rest := labelset.Nanoseconds(id); rest > 0 && labelset.IsSet(stream) {
		return id.Time().Add(time.Duration(rest))
	}
	return id.Time()
}

// span returns the ids that the request's events can have. A selector on names may meet both kinds of
// events, so the ends of its span can have events that covers rejects.
func (q *LogsRequest) span() round.Span {
	span := round.LinesBetween(q.From, q.To)
	if !q.Program.OnLabels() {
		span.Last = round.Between(q.From, q.To).Last
	}
	return span
}

// covers reports whether an event lies in the request's times.
func (q *LogsRequest) covers(ev round.Event) bool {
	at := ev.ID.Time().UnixNano()
	if nearBound := at < q.From || at+labelset.MaxNanoseconds >= q.To; nearBound {
		at = TimeOf(ev.Stream, ev.ID).UnixNano()
	}
	return q.From <= at && at < q.To
}

// metricSpan returns the ids of the events that a program counts.
func metricSpan(program *logql.Program, grid logql.Grid, notBefore int64) round.Span {
	from, to := program.Span(grid)
	from = max(from, notBefore)
	if program.ExactTimes() {
		return round.LinesBetween(from, to)
	}
	return round.Between(from, to)
}
