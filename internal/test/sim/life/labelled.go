package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// This file sends and judges queries on labels.

// newLabelSearch draws a tenant, a user and the options. Its filter passes all lines that they may see.
func (w *world) newLabelSearch(route string) *search {
	s := w.newTenantSearch("/loki/api/v1/" + route)
	w.withSearchOptions(s)
	return s
}

func (w *world) newTenantSearch(path string) *search {
	s := &search{request: newRequest(http.MethodGet, path), began: w.now(), tenant: w.drawTenant()}
	withTenant(s.request, s.tenant)
	s.filter = filter{"", func(f fact) bool { return strings.HasPrefix(f.stream, tenantPrefix(s.tenant)) }}
	return s
}

// addQuery narrows a search to the lines that pass a log query.
func (s *search) addQuery(query stage) {
	s.query.Set("query", query.text)
	s.add(filter{query.text, func(f fact) bool { return query.apply(f.line) != nil }})
}

// sightings lists the pushed lines that a search may find.
func (w *world) sightings(s *search) (lines []sighting) {
	t, by := w.table(eventsTable), w.reader(s.asked, s.began)
	for stream, rows := range t.partitions {
		for key, r := range rows {
			if l := w.lines[key]; l != nil && r.mayExist(by) && s.holds(fact{stream, key, r.find(l.marker)}) {
				lines = append(lines, sighting{l, !r.mayShow("", by)})
			}
		}
	}
	return lines
}

// drawLineTime is the time of a line that was pushed.
func (w *world) drawLineTime() time.Time {
	if l := w.lines[fmt.Sprint("e0", w.drawBelow(len(w.lines)))]; l != nil {
		return l.time
	}
	return w.now()
}

// lokiStream is a set of labels with its entries, in a result or in a message of a tail.
type lokiStream struct {
	Stream labels
	Values []json.RawMessage
}

// matchLine is a line of NDJSON.
type matchLine struct {
	client.Event
	Line   *string
	Parsed labels
}

// comesBefore reports whether a line must precede another in a forward result.
func (l *pushedLine) comesBefore(other *pushedLine) bool {
	return l.time.Before(other.time) || slices.Contains(other.earlier, l.key)
}

func (w *world) checkOrder(s *search, lines []*pushedLine) {
	backward := s.query.Get("direction") == "backward"
	for i, l := range lines {
		for _, later := range lines[i+1:] {
			if !backward && later.comesBefore(l) || backward && l.comesBefore(later) {
				w.violate(WrongData, "lines %s and %s are out of order: %s", l.key, later.key, s.text)
				return
			}
		}
	}
}

// identify returns the line that a result shows, and what the query makes of it; nil: it must not be there.
func (w *world) identify(s *search, query stage, shown string) *entry {
	name, _ := nameOf("", []byte(shown))
	l := w.lines[name.key]
	switch {
	case l == nil:
		w.violate(WrongData, "%s has a line that nobody pushed: %.200q", query.text, shown)
	case !s.mayRead(l.stream) || !strings.HasPrefix(l.stream, tenantPrefix(s.tenant)):
		w.violate(WrongData, "%s leaks line %s of %s to the tenant %q (by the analyst: %v)", s.path, l.key, l.stream, s.tenant, s.analyst)
	case query.apply(l) == nil:
		w.violate(WrongData, "%s passes a line that the model drops: %q of %s, with %s", query.text, l.text, l.stream, l.metadata)
	default:
		w.happened("pushed line found")
		return query.apply(l)
	}
	return nil
}

// judgeEntries compares the times, texts and labels of one stream's entries with the model's.
func (w *world) judgeEntries(s *search, query stage, got *response, stream lokiStream) (lines []*pushedLine) {
	for _, value := range stream.Values {
		var at, text string
		var extra struct{ StructuredMetadata, Parsed labels }
		w.decode(got, value, &[]any{&at, &text, &extra})
		want := w.identify(s, query, text)
		if want == nil {
			continue
		}
		shown := labels{}
		for _, part := range []labels{stream.Stream, extra.StructuredMetadata, extra.Parsed} {
			maps.Copy(shown, part)
		}
		delete(shown, "id")
		if at != strconv.FormatInt(want.origin.time.UnixNano(), 10) || text != want.line || !maps.Equal(shown, want.labels) {
			w.violate(WrongData, "%s shows %s %q %s, and the model %d %q %s", query.text, at, text, shown, want.origin.time.UnixNano(), want.line, want.labels)
		}
		lines = append(lines, want.origin)
	}
	return lines
}

// judgeMatchLine is judgeEntries for an event in NDJSON.
func (w *world) judgeMatchLine(s *search, query stage, match matchLine) []*pushedLine {
	want := w.identify(s, query, string(match.Data))
	if want == nil {
		return nil
	}
	w.recognize(w.tables[eventsTable], match.Stream, match.Event)
	text := want.origin.text
	if match.Line != nil {
		text = *match.Line
	}
	if text != want.line || match.Stream != want.origin.stream {
		w.violate(WrongData, "%s shows %q of %s, and the model %q of %s", query.text, text, match.Stream, want.line, want.origin.stream)
	}
	for name, value := range match.Parsed {
		if value != want.labels[name] {
			w.violate(WrongData, "%s has parsed %s, and the model %s", query.text, match.Parsed, want.labels)
		}
	}
	return []*pushedLine{want.origin}
}

// judgePage reads a page in any format. Loki's has an order only within each set of labels.
func (w *world) judgePage(s *search, query stage, got *response) (lines []*pushedLine) {
	if s.header.Get("Accept") != "" {
		for _, match := range decodeLines[matchLine](w, got, got.body) {
			lines = append(lines, w.judgeMatchLine(s, query, match)...)
		}
		w.checkOrder(s, lines)
		return lines
	}
	var page struct{ Data struct{ Result []lokiStream } }
	w.decode(got, got.body, &page)
	for _, stream := range page.Data.Result {
		entries := w.judgeEntries(s, query, got, stream)
		w.checkOrder(s, entries)
		lines = append(lines, entries...)
	}
	return lines
}

// searchLines reads up to four pages of a log query on labels.
func (w *world) searchLines() {
	s, query := w.newLabelSearch("query_range"), w.drawLogQuery()
	s.addQuery(query)
	from, before := w.withSpan(s, w.drawLineTime)
	s.query.Set("direction", oneOf(w.draw, "forward", "backward"))
	s.query.Set("limit", oneOf(w.draw, "3", "20", "400"))
	switch w.draw.IntN(3) {
	case 0:
		s.header.Set("Accept", "application/x-ndjson")
		s.query.Set("parsed", oneOf(w.draw, "0", "1"))
	case 1:
		s.header.Set("X-Loki-Response-Encoding-Flags", "categorize-labels")
	}
	var lines []*pushedLine
	for page := 0; page == 0 || page < 4 && s.query.Get("cursor") != ""; page++ {
		got := w.ask(s)
		if got == nil {
			return
		}
		lines = append(lines, w.judgePage(s, query, got)...)
		s.query.Set("cursor", got.header.Get("Dunlin-Next"))
	}
	required := w.linesBetween(from, before)
	if s.query.Get("cursor") != "" && len(lines) > 0 {
		byTime := func(a, b *pushedLine) int { return a.time.Compare(b.time) }
		required = w.linesBetween(from, slices.MaxFunc(lines, byTime).time)
		if s.query.Get("direction") == "backward" {
			required = w.linesBetween(slices.MinFunc(lines, byTime).time.Add(1), before)
		}
	}
	w.judgeLines(s, lines, w.linesBetween(from, before), required)
}

// linesBetween is between by the nanoseconds of pushed lines. Their rows have only the times of their ids.
func (w *world) linesBetween(from, before time.Time) func(string, *row) coverage {
	return func(key string, r *row) coverage {
		if l := w.lines[key]; l != nil {
			r = &row{at: instant(l.time)}
		}
		return between(from, before)(key, r)
	}
}

// judgeLines is judgeMatches for lines, which need not show their ids.
func (w *world) judgeLines(s *search, lines []*pushedLine, allowed, required func(string, *row) coverage) {
	found := map[string]map[string]string{}
	for _, l := range lines {
		if found[l.stream] == nil {
			found[l.stream] = map[string]string{}
		}
		if found[l.stream][l.key] != "" {
			w.violate(WrongData, "%s has line %s of %s twice", s.text, l.key, l.stream)
		}
		found[l.stream][l.key] = l.marker
	}
	w.judgeFound(s, found, allowed, required)
}

// measureLines runs a metric query on labels, with up to four points.
func (w *world) measureLines() {
	points := 1 + w.draw.IntN(4)
	s, query := w.newLabelSearch(map[bool]string{true: "query", false: "query_range"}[points == 1]), w.drawExpression()
	s.query.Set("query", query.text)
	step := oneOf(w.draw, 20*time.Second, time.Minute, week)
	last := oneOf(w.draw, w.now(), w.now(), w.drawLineTime(), w.drawLineTime().Add(time.Minute)).Truncate(time.Millisecond)
	first := last
	if points == 1 {
		s.query.Set("time", w.spellQueryTime(last))
	} else {
		// Start and end move outward, to multiples of the step, unless the client forbids that.
		last = event.MinTime.Add((last.Sub(event.MinTime) + step).Truncate(step))
		first = last.Add(-time.Duration(points-1) * step)
		inward := oneOf(w.draw, 0, step/4)
		if w.chance(4) {
			s.query.Set("align", "0")
			first, last, inward = first.Add(-inward), last.Add(-inward), 0
		}
		s.query.Set("start", w.spellQueryTime(first.Add(inward)))
		s.query.Set("end", w.spellQueryTime(last.Add(-inward)))
		s.query.Set("step", fmt.Sprint(step.Seconds()))
	}
	if got := w.ask(s); got != nil {
		w.judgeSeries(s, query, got, first, last, step)
	}
}

// judgeSeries compares a matrix or a vector with the model's points from a first time to a last.
func (w *world) judgeSeries(s *search, query expression, got *response, first, last time.Time, step time.Duration) {
	found := map[pointKey]float64{}
	for _, series := range w.decodeSeries(got) {
		for _, p := range series.Values {
			key := pointKey{labels(series.Metric).String(), int64(math.Round(number(string(p[0])) * 1000))}
			if _, twice := found[key]; twice {
				w.violate(WrongData, "%s has two points for %v", query.text, key)
			}
			found[key] = number(string(p[1]))
		}
	}
	lines := w.sightings(s)
	for at := first; !at.After(last); at = at.Add(step) {
		for series, want := range query.at(lines, at) {
			key := pointKey{series, at.UnixMilli()}
			value, present := found[key]
			if present && !(value >= want.least*(1-rounding) && value <= want.most*(1+rounding)) || !present && want.certain {
				w.violate(WrongData, "%s for the tenant %q at %d replicas has %v (present: %v) for %s at %s, and the model %v", query.text, s.tenant, s.asked, value, present, series, at, want.limits)
			}
			w.happened(map[bool]string{true: "exact point on labels", false: "bounded point on labels"}[want.certain && want.least == want.most])
			delete(found, key)
		}
	}
	if len(found) > 0 {
		w.violate(WrongData, "%s for the tenant %q has points that the model lacks: %v", query.text, s.tenant, found)
	}
}
