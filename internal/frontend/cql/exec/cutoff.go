package exec

import (
	"time"

	"github.com/dunlindb/dunlin/internal/query"
)

// warnOfCutoff is for a SELECT whose bounds on the time lie before a retention cutoff (ADR 94).
// It must follow the check of the caller's rights.
func (r *reading) warnOfCutoff() {
	if !r.table.Windowed() || len(r.page.Spans) == 0 {
		return
	}
	cutoff := query.CutoffOf(r.table, query.ReadStart(r.timeBounds()), "", r.streams)
	if cutoff.Warning != "" {
		r.warn("%s", cutoff.Warning)
	}
}

// timeBounds returns the earliest and the latest time of the page's spans; zero where they are open.
func (r *reading) timeBounds() (from, to time.Time) {
	column, spans := r.table.Shape.Clustering[0], r.page.Spans
	timeOf := func(bound []byte) time.Time {
		if t, ok := column.Type.KeyInstant(bound, column.Desc); ok {
			return t
		}
		return time.Time{}
	}
	first, last := timeOf(spans[0].Start), timeOf(spans[len(spans)-1].End)
	if column.Desc {
		return last, first
	}
	return first, last
}

// streams is for dunlin.events, whose partition keys are the names. A scan needs the right to all streams.
func (r *reading) streams() []query.Streams {
	if len(r.page.Partitions) == 0 {
		return []query.Streams{{Prefixes: []string{""}}}
	}
	var set query.Streams
	for _, key := range r.page.Partitions {
		set.Names = append(set.Names, string(key))
	}
	return []query.Streams{set}
}
