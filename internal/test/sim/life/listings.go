package life

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// This file has the routes that describe label sets, as Grafana's pickers and Logs Drilldown call them.
// Each response is a number for each of some items: 1 for a name in a list, or a count, or bytes.

// share is what a line adds to an item. Shares with the same item and member count once.
type share struct {
	item, member string
	weight       float64
}

// description is a response of any of these routes.
type description struct {
	DetectedLabels []struct {
		Label       string
		Cardinality float64
	}
	Streams, Entries, Bytes float64
	Values                  []string
}

// listing is a route, with its meaning.
type listing struct {
	route  string
	shares func(*pushedLine) []share
	items  func(*response) map[string]float64
}

func ones[T any](items []T) map[string]float64 {
	counts := map[string]float64{}
	for _, item := range items {
		counts[fmt.Sprint(item)]++
	}
	return counts
}

func listed[T any](w *world) func(*response) map[string]float64 {
	return func(got *response) map[string]float64 {
		var list struct{ Data []T }
		w.decode(got, got.body, &list)
		return ones(list.Data)
	}
}

func (w *world) described(items func(description) map[string]float64) func(*response) map[string]float64 {
	return func(got *response) map[string]float64 {
		var d description
		w.decode(got, got.body, &d)
		return items(d)
	}
}

// eachLabel gives a line one share for each label of its stream.
func eachLabel(of func(name, value string) share) func(*pushedLine) []share {
	return func(l *pushedLine) (shares []share) {
		for name, value := range l.labels {
			shares = append(shares, of(name, value))
		}
		return shares
	}
}

func (w *world) drawListing() listing {
	name := oneOf(w.draw, "app", "namespace", "service_name", "stream")
	values := listing{"label/" + name + "/values", func(l *pushedLine) []share { return []share{{l.labels[name], "", 1}} }, listed[string](w)}
	return oneOf(w.draw, values, values,
		listing{oneOf(w.draw, "labels", "label"), eachLabel(func(name, _ string) share { return share{name, "", 1} }), listed[string](w)},
		listing{"series", func(l *pushedLine) []share { return []share{{l.labels.String(), "", 1}} }, listed[labels](w)},
		listing{"detected_labels", eachLabel(func(name, value string) share { return share{name, value, 1} }), w.described(cardinalities)},
		listing{"detected_field/m/values", fieldM, w.described(func(d description) map[string]float64 { return ones(d.Values) })},
		listing{"index/stats", func(l *pushedLine) []share {
			return []share{{"streams", l.stream, 1}, {"entries", l.key, 1}, {"bytes", l.key, float64(len(l.text))}}
		}, w.described(func(d description) map[string]float64 {
			return map[string]float64{"streams": d.Streams, "entries": d.Entries, "bytes": d.Bytes}
		})})
}

func cardinalities(d description) map[string]float64 {
	counts := map[string]float64{}
	for _, l := range d.DetectedLabels {
		counts[l.Label] += l.Cardinality
	}
	return counts
}

// fieldM is the marker of a line in JSON or logfmt.
func fieldM(l *pushedLine) []share {
	e := entry{l, l.text, labels{}}
	parseJSON(&e)
	parseLogfmt(&e)
	return []share{{e.labels["m"], "", 1}}
}

func (w *world) listLabels() {
	list := w.drawListing()
	s, selected := w.newLabelSearch(list.route), w.drawLabelSelector()
	s.addQuery(selected.stage)
	covers := between(w.withSpan(s, w.drawLineTime))
	switch {
	case list.route == "series":
		s.query["match[]"] = s.query["query"]
		s.query.Del("query")
	case list.route == "label/app/values" && selected.text == everyLabelSet: // no ordinary stream has this label
		s.query.Del("query")
	case list.route == "detected_field/m/values":
		s.query.Set("line_limit", "5000")
		s.query.Set("limit", "5000")
	}
	if w.chance(3) {
		s.header.Set("X-Loki-Response-Encoding-Flags", "categorize-labels")
	}
	w.checkListing(s, list, covers, covers)
}

// measureVolume asks for the bytes of lines. It judges the sum of each series' points.
func (w *world) measureVolume() {
	list := listing{route: oneOf(w.draw, "index/volume", "index/volume_range"), items: w.sumsOfSeries}
	s := w.newLabelSearch(list.route)
	s.addQuery(w.drawLabelSelector().stage)
	from, before := w.withSpan(s, w.drawLineTime)
	step := (before.Sub(from) / 200).Truncate(time.Second) + time.Second
	allowed, required := between(from, before), between(from, before)
	if list.route == "index/volume_range" { // its points move outward, and each covers the step before it
		allowed = between(from.Add(-2*step), before.Add(step))
	}
	targets := oneOf(w.draw, []string{"service_name"}, []string{"app", "namespace"})
	byLabels := w.chance(3)
	s.query.Set("step", fmt.Sprintf("%.0f", step.Seconds()))
	s.query.Set("targetLabels", strings.Join(targets, ","))
	s.query.Set("aggregateBy", map[bool]string{true: "labels", false: "series"}[byLabels])
	s.query.Set("limit", "100")
	list.shares = func(l *pushedLine) (shares []share) {
		group, size := l.labels.only(targets...), float64(len(l.text))
		if !byLabels && len(group) == len(targets) {
			return []share{{group.String(), l.key, size}}
		}
		for name := range group {
			if byLabels {
				shares = append(shares, share{labels{name: ""}.String(), l.key, size})
			}
		}
		return shares
	}
	w.checkListing(s, list, allowed, required)
}

func (w *world) sumsOfSeries(got *response) map[string]float64 {
	sums := map[string]float64{}
	for _, series := range w.decodeSeries(got) {
		for _, p := range series.Values {
			sums[labels(series.Metric).String()] += number(string(p[1]))
		}
	}
	return sums
}

// checkListing sends a search. The response must count the lines of some times, and may count those of others.
func (w *world) checkListing(s *search, list listing, allowed, required func(string, *row) coverage) {
	if w.chance(2) { // no life has enough streams for a node to repeat a response
		s.header.Set("Cache-Control", "no-cache")
	}
	got := w.ask(s)
	if got == nil {
		return
	}
	lines := w.sightings(s)
	if readsLines := strings.HasPrefix(list.route, "index/") || strings.HasPrefix(list.route, "detected_field/"); !readsLines {
		lines = append(lines, w.onAnyReplica(s)...)
	}
	var counted []sighting
	for _, l := range lines {
		if r := (&row{at: instant(l.time)}); allowed(l.key, r) == inside {
			counted = append(counted, sighting{l.pushedLine, l.certain && required(l.key, r) == inside})
		}
	}
	found, want := list.items(got), addShares(counted, list.shares)
	for _, item := range slices.Concat(slices.Sorted(maps.Keys(found)), slices.Sorted(maps.Keys(want))) {
		if found[item] < want[item].least || found[item] > want[item].most {
			w.violate(WrongData, "%s of %s for the tenant %q at %d replicas has %v for %q, and the model %v", list.route, s.text, s.tenant, s.asked, found[item], item, want[item])
			return
		}
		w.happened(map[bool]string{true: "exact item of a listing", false: "bounded item of a listing"}[want[item].least == want[item].most])
	}
}

// onAnyReplica lists the lines that some replica may still have. A list of streams is the union of the
// replicas' lists, so it may lag behind a delete.
func (w *world) onAnyReplica(s *search) []sighting {
	one := *s
	one.asked = 1
	lines := w.sightings(&one)
	for i := range lines {
		lines[i].certain = false
	}
	return lines
}

// addShares returns the limits of each item but "".
func addShares(lines []sighting, shares func(*pushedLine) []share) map[string]limits {
	certain := map[share]bool{}
	for _, l := range lines {
		for _, s := range shares(l.pushedLine) {
			certain[s] = cmp.Or(certain[s], l.certain)
		}
	}
	sums := map[string]limits{}
	for s, must := range certain {
		total := sums[s.item]
		total.most += s.weight
		if must {
			total.least += s.weight
		}
		sums[s.item] = total
	}
	delete(sums, "")
	return sums
}

// probeAsLoki sends what shippers and Drilldown send before they begin.
func (w *world) probeAsLoki() {
	r := newRequest(http.MethodGet, oneOf(w.draw, "/ready", "/loki/api/v1/status/buildinfo", "/loki/api/v1/drilldown-limits"))
	r.needsAllMembers = r.path == "/ready" // readiness.go judges readiness during faults
	w.expect(w.send(r), http.StatusOK)
}
