package round

import (
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
)

// TimeOf returns an event's time. A pushed line has every nanosecond, and other events have steps of 100 ns.
func TimeOf(stream []byte, id event.ID) time.Time {
	if rest := labelset.Nanoseconds(id); rest > 0 && labelset.IsSet(stream) {
		return id.Time().Add(time.Duration(rest))
	}
	return id.Time()
}

// LogTimes are the times [From, To) of a log query or of its erasure, in Unix nanoseconds.
type LogTimes struct{ From, To int64 }

// Span returns the ids that a program's matches can have. A selector on names may meet both kinds of
// events, so the ends of its span can have events that Has rejects.
func (t LogTimes) Span(program *logql.Program) Span {
	span := LinesBetween(t.From, t.To)
	if !program.OnLabels() {
		span.Last = Between(t.From, t.To).Last
	}
	return span
}

// Has reports whether an event lies in the times.
func (t LogTimes) Has(stream []byte, id event.ID) bool {
	at := id.Time().UnixNano()
	if nearBound := at < t.From || at+labelset.MaxNanoseconds >= t.To; nearBound {
		at = TimeOf(stream, id).UnixNano()
	}
	return t.From <= at && at < t.To
}
