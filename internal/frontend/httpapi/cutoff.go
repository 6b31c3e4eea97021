package httpapi

import (
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	engine "github.com/dunlindb/dunlin/internal/query"
)

// This file warns the readers of times that retention has deleted (ADR 94).

// headerCutoff has the time of an engine.Cutoff. It also says that the first of headerWarnings is
// the cutoff's, so that a client need not recognize that warning by its words.
const headerCutoff = "Dunlin-Cutoff"

// warnOfCutoff sets the headers of a read that begins before a cutoff, and returns their warning.
// For other reads, it returns "". The start is an engine.ReadStart.
func (w *answer) warnOfCutoff(t *schema.TableView, start time.Time, streams func() []engine.Streams) string {
	cutoff := engine.CutoffOf(t, start, w.tenant.Name(), streams)
	if cutoff.Warning != "" {
		w.Header().Set(headerCutoff, cutoff.Time.Format(time.RFC3339))
		w.warn(cutoff.Warning)
	}
	return cutoff.Warning
}

// warnOfStreamCutoff is warnOfCutoff for a read of one stream.
func (w *answer) warnOfStreamCutoff(t *schema.TableView, start time.Time, stream []byte) {
	w.warnOfCutoff(t, start, func() []engine.Streams { return []engine.Streams{{Names: []string{string(stream)}}} })
}

// warnOfTailCutoff compares an ingest time with event times. Most events are written at about their
// own time, so a tail from before a cutoff misses those that were written in between.
func (w *answer) warnOfTailCutoff(f *tail.Request) string {
	t, err := rows.Table(w.api.env.View(), schema.EventsTable)
	if err != nil || len(f.After) == 0 {
		return ""
	}
	start := f.After[0].Low()
	for i := range f.After {
		start = min(start, f.After[i].Low())
	}
	return w.warnOfCutoff(t, start.Time(), func() []engine.Streams {
		switch {
		case f.Query != nil:
			return []engine.Streams{round.Select(f.Query.Search.Programs[0], f.Query.Readable)}
		case f.Stream != nil:
			return []engine.Streams{{Names: []string{string(f.Stream)}}}
		}
		return []engine.Streams{{Prefixes: []string{f.Prefix}}}
	})
}

// cutoffWarnings is for a group whose cursors were set to a position. It sets no header, because the
// change of the group may yet be repeated or fail.
func (c *groupCall) cutoffWarnings(prefix, position string, now time.Time) []string {
	t, err := rows.Table(c.view(), schema.EventsTable)
	if err != nil {
		return nil
	}
	after, err := cursor.Parse(position, hlc.FromTime(now))
	if err != nil {
		return nil
	}
	streams := func() []engine.Streams { return []engine.Streams{{Prefixes: []string{prefix}}} }
	if cutoff := engine.CutoffOf(t, after.Low().Time(), c.w.tenant.Name(), streams); cutoff.Warning != "" {
		return []string{cutoff.Warning}
	}
	return nil
}

// warnOfCutoff returns the warning for the body of a search. Like all warnings, it comes only with
// the first page.
func (s *search) warnOfCutoff() []string {
	if s.Page.After != nil || len(s.Programs) == 0 {
		return nil
	}
	warning := s.w.warnOfCutoff(s.options.Table, s.readStart(), func() (all []engine.Streams) {
		for _, program := range s.Programs {
			all = append(all, round.Select(program, s.options.Readable))
		}
		return all
	})
	if warning == "" {
		return nil
	}
	return []string{warning}
}

// readStart allows for Dunlin's own clients. Loki's API has no way to leave the start open, so they
// ask for NDJSON from the epoch. They add bounded=1 if their user has really given that start.
func (s *search) readStart() time.Time {
	from, to := s.EventTimes()
	isOpen := from == 0 && s.Metric == nil && accepts(s.r.Header, ingest.MediaType) && s.form.Get("bounded") != "1"
	if isOpen {
		return engine.ReadStart(time.Time{}, time.Unix(0, to))
	}
	return time.Unix(0, from)
}
