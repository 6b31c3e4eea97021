package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

const analystName = "analyst"

// analystPrefixes include the default tenant, and one namespace of another.
func analystPrefixes() []string { return []string{"web/1", "loki/default/", "loki/a/p/"} }

func analystMayRead(stream string) bool {
	return stream == "orders" || slices.ContainsFunc(analystPrefixes(), func(prefix string) bool { return strings.HasPrefix(stream, prefix) })
}

// addAnalyst creates the user whose queries see only some streams.
func (w *world) addAnalyst(m *machine) {
	grants := []access.Grant{{Right: access.Read, On: access.Stream("orders")}, {Right: access.Write, On: access.Streams("")}}
	for _, prefix := range analystPrefixes() {
		grants = append(grants, access.Grant{Right: access.Read, On: access.Streams(prefix)})
	}
	var added client.AccessChanged
	w.fetch(adminRequest(m, http.MethodPost, "/v1/users", access.Change{Kind: access.AddUser, Name: analystName, Grants: grants}), &added)
	w.analystSecret = added.Secret
}

// search is a query before it is sent.
type search struct {
	*request
	filter           // includes the user's rights
	asked     int    // replicas
	analyst   bool   // the analyst asks
	tenant    string // "": no header
	forbidden bool
	began     time.Time
}

// newSearch draws a selector, a user and the options.
func (w *world) newSearch(route string) *search {
	selector, named := w.drawSelector()
	return w.newSearchOf(route, selector, named)
}

// newSearchOf takes a selector, and the streams that it names exactly.
func (w *world) newSearchOf(route string, selector filter, named []string) *search {
	s := &search{request: newRequest(http.MethodGet, "/loki/api/v1/"+route), began: w.now(), filter: selector}
	s.tenant = oneOf(w.extra, "", "", "", "a", "default")
	withTenant(s.request, s.tenant)
	w.withSearchOptions(s)
	s.forbidden = s.analyst && len(named) > 0 && !slices.ContainsFunc(named, analystMayRead)
	return s
}

// withSearchOptions draws the user and the options, and narrows the filter to what the user may read.
func (w *world) withSearchOptions(s *search) {
	s.asked = w.withReadLevel(s.request, false)
	if w.chance(5) {
		s.path = "/r/" + s.query.Get("r") + s.path
		s.query.Del("r")
	}
	w.withTimeout(s.request)
	if w.chance(2) {
		s.query.Set("progress", "1")
	}
	w.withUser(s)
}

func (w *world) withUser(s *search) {
	if w.settings.Protected && w.chance(3) {
		(&http.Request{Header: s.header}).SetBasicAuth(analystName, w.analystSecret)
		s.analyst = true
	}
	s.add(filter{"", func(f fact) bool { return s.mayRead(f.stream) }})
}

// mayRead reports whether the user's rights and the tenant let a selector on names reach a stream.
func (s *search) mayRead(stream string) bool {
	return !isForeign(stream, s.tenant) && (!s.analyst || analystMayRead(stream))
}

func (s *search) add(f filter) { s.filter = allOf(s.filter, f) }

// ask sends a search to any node. It returns nil unless there is a result.
func (w *world) ask(s *search) *response {
	w.note("  query, by the analyst: %v, for the tenant %q: %v", s.analyst, s.tenant, s.query)
	r := *s.request
	r.header = s.header.Clone()
	if w.route.IntN(3) == 0 {
		r.method = http.MethodPost
		r.setBody("application/x-www-form-urlencoded", s.query.Encode())
		r.query = url.Values{}
	}
	got := w.send(&r)
	if s.forbidden {
		w.expect(got, http.StatusForbidden)
		return nil
	}
	if !w.expect(got, http.StatusOK) {
		return nil
	}
	return got
}

func (w *world) spellQueryTime(t time.Time) string {
	return oneOf(w.draw, t.Format(time.RFC3339Nano), strconv.FormatInt(t.UnixNano(), 10))
}

// drawBound is often the exact time of an event.
func (w *world) drawBound() time.Time {
	if d := w.drawEvent(); d != nil && w.chance(2) {
		return d.time
	}
	return w.drawTime()
}

// withSpan draws the event times of a search.
func (w *world) withSpan(s *search, drawBound func() time.Time) (from, before time.Time) {
	from, before = event.MinTime, event.MaxTime
	if w.chance(3) {
		from = drawBound()
	}
	if drawn := drawBound(); drawn.After(from) && w.chance(3) {
		before = drawn
	}
	s.query.Set("end", w.spellQueryTime(before))
	if before.Before(w.now().Add(-time.Second)) && w.chance(2) {
		s.query.Set("since", "14d")
		return before.Add(-2 * week), before
	}
	s.query.Set("start", w.spellQueryTime(from))
	return from, before
}

func compareMatches(a, b client.Event) int {
	return cmp.Or(compareEvents(a, b), strings.Compare(a.Stream, b.Stream))
}

func (w *world) searchEvents() {
	s := w.newSearch("query_range")
	s.add(w.drawLineFilter())
	if w.chance(4) {
		s.add(w.drawFieldFilter())
	}
	w.readMatches(s, w.drawBound)
}

// readMatches judges up to six pages of a log query. From the third on, they may come from a batch.
func (w *world) readMatches(s *search, drawBound func() time.Time) {
	from, before := w.withSpan(s, drawBound)
	direction := oneOf(w.draw, "forward", "backward")
	order := compareMatches
	if direction == "backward" {
		order = func(a, b client.Event) int { return compareMatches(b, a) }
	}
	s.query.Set("query", s.text)
	s.query.Set("direction", direction)
	s.query.Set("limit", oneOf(w.draw, "1", "7", "50", "400"))
	if w.chance(2) {
		s.header.Set("Accept", "application/x-ndjson")
	} else {
		s.header.Set("X-Loki-Response-Encoding-Flags", "categorize-labels")
	}
	var events []client.Event
	for page := 0; page == 0 || (page < 6 && s.query.Get("cursor") != ""); page++ {
		got := w.ask(s)
		if got == nil {
			return
		}
		events = append(events, w.decodeMatches(got, order)...)
		s.query.Set("cursor", got.header.Get("Dunlin-Next"))
	}
	if !slices.IsSortedFunc(events, order) {
		w.violate(WrongData, "the events are out of order: %s", s.text)
	}
	required := between(from, before)
	if s.query.Get("cursor") != "" && len(events) > 0 {
		last, _ := event.ParseID(events[len(events)-1].ID) // recognize reports an id that is none
		required = between(from, last.Time())
		if direction == "backward" {
			required = between(last.Time().Add(1), before)
		}
	}
	w.judgeMatches(s, events, between(from, before), required)
}

// decodeMatches reads a page in either format. Loki's has an order only within each set of labels.
func (w *world) decodeMatches(got *response, order func(a, b client.Event) int) (events []client.Event) {
	if got.request.header.Get("Accept") != "" {
		return decodeLines[client.Event](w, got, got.body)
	}
	var page struct {
		Data struct {
			Result []struct {
				Stream struct{ Stream, Type string }
				Values []json.RawMessage
			}
		}
	}
	w.decode(got, got.body, &page)
	for _, group := range page.Data.Result {
		for _, entry := range group.Values {
			var line string
			var extra struct{ StructuredMetadata struct{ ID, Type string } }
			w.decode(got, entry, &[]any{new(string), &line, &extra})
			events = append(events, client.Event{Stream: group.Stream.Stream, Type: extra.StructuredMetadata.Type, ID: extra.StructuredMetadata.ID, Data: []byte(line)})
		}
	}
	slices.SortFunc(events, order)
	return events
}

// judgeMatches allows matching events of some times, and requires those of the times that the pages have passed.
func (w *world) judgeMatches(s *search, events []client.Event, allowed, required func(string, *row) coverage) {
	byStream := map[string][]client.Event{}
	for _, e := range events {
		byStream[e.Stream] = append(byStream[e.Stream], e)
		w.happened("event found by a query")
	}
	found := map[string]map[string]string{}
	for stream, matches := range byStream {
		found[stream] = w.recognizeAll(w.tables[eventsTable], stream, matches)
	}
	w.judgeFound(s, found, allowed, required)
}

// judgeFound takes the markers that a search has found, by stream and row key.
func (w *world) judgeFound(s *search, byStream map[string]map[string]string, allowed, required func(string, *row) coverage) {
	t, by := w.table(eventsTable), w.reader(s.asked, s.began)
	for stream := range t.partitions {
		if byStream[stream] == nil {
			byStream[stream] = map[string]string{}
		}
	}
	for stream, found := range byStream {
		w.judge(t, stream, found, func(key string, r *row) coverage {
			fails := func(v version) bool { return v.value != "" && !s.holds(fact{stream, key, &v}) }
			if v := r.find(found[key]); allowed(key, r) == outside || v != nil && fails(*v) {
				return outside
			}
			if required(key, r) != inside || slices.ContainsFunc(r.candidates(by), fails) {
				return perhaps
			}
			return inside
		}, by)
	}
}

// countEvents runs a metric query with up to four points.
func (w *world) countEvents() {
	points := 1 + w.draw.IntN(4)
	s := w.newSearch(metricRoute(points))
	window, step := oneOf(w.draw, time.Minute, time.Hour, week, 8*week, 1600*week), oneOf(w.draw, 20*time.Second, time.Minute, week)
	m, label := w.drawMeasure(window), oneOf(w.draw, "", "stream", "type")
	s.add(w.drawLineFilter())
	if m.needsField {
		s.add(w.drawFieldFilter())
	}
	last := oneOf(w.draw, w.now(), w.now(), w.drawBound(), w.drawBound().Add(window))
	w.judgeChart(s, m, label, chart{last: last, points: points, window: window, step: step})
	if w.extra.IntN(4) == 0 {
		w.aside(w.scrapeEvents)
	}
}

func metricRoute(points int) string {
	if points == 1 {
		return "query"
	}
	return "query_range"
}

// chart is the points of a metric query.
type chart struct {
	last         time.Time
	points       int
	window, step time.Duration
}

// judgeChart sends a metric query that groups by a label, and holds each point against the model.
func (w *world) judgeChart(s *search, m measure, label string, c chart) {
	last, window, step := c.last, c.window, c.step
	first := last.Add(-time.Duration(c.points-1) * step)
	s.query.Set("query", fmt.Sprintf(m.format, label, s.text, window.Milliseconds()))
	if c.points == 1 {
		s.query.Set("time", w.spellQueryTime(last))
	} else {
		s.query.Set("start", w.spellQueryTime(first))
		s.query.Set("end", w.spellQueryTime(last))
		s.query.Set("step", fmt.Sprint(step.Seconds()))
	}
	got := w.ask(s)
	if got == nil {
		return
	}
	found := w.decodePoints(got, label)
	t, by := w.table(eventsTable), w.reader(s.asked, s.began)
	for at := first; !at.After(last); at = at.Add(step) {
		for group, want := range t.evaluate(m, s.filter, label, between(at.Add(1-window), at.Add(1)), by) {
			key := pointKey{group, at.UnixMilli()}
			if value := found[key]; value < want.least*(1-1e-9) || value > want.most*(1+1e-9) {
				w.violate(WrongData, "%.300s at %d replicas has %v for %.40q at %s, and the model %v", s.query.Get("query"), s.asked, value, group, at, want)
			}
			w.happened(map[bool]string{true: "exact point", false: "bounded point"}[want.least == want.most])
			delete(found, key)
		}
	}
	if len(found) > 0 {
		w.violate(WrongData, "%.300s has points without events: %v", s.query.Get("query"), found)
	}
}

type pointKey struct {
	group        string
	milliseconds int64
}

// series is an element of a matrix or a vector.
type series struct {
	Metric map[string]string
	Value  *[2]json.Number
	Values [][2]json.Number
}

// decodeSeries returns the point of a vector among Values too.
func (w *world) decodeSeries(got *response) []series {
	var result struct{ Data struct{ Result []series } }
	w.decode(got, got.body, &result)
	for i, s := range result.Data.Result {
		if s.Value != nil {
			result.Data.Result[i].Values = append(s.Values, *s.Value)
		}
	}
	return result.Data.Result
}

func (w *world) decodePoints(got *response, label string) map[pointKey]float64 {
	points := map[pointKey]float64{}
	for _, series := range w.decodeSeries(got) {
		for _, point := range series.Values {
			seconds, _ := point[0].Float64() // decode has checked both numbers
			value, _ := point[1].Float64()
			points[pointKey{series.Metric[label], int64(math.Round(seconds * 1000))}] += value
		}
	}
	return points
}
