package life

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// starInName finds a matcher that a scrape takes for a shell pattern, although a stream has that name.
var starInName = regexp.MustCompile(`stream!?="[^"]*\*"`)

// scrapeEvents counts events as Prometheus would. The node chooses the time, by a clock that may be wrong. So
// the count must lie between those of a range that is shorter at both ends, and of one that is longer.
func (w *world) scrapeEvents() {
	window := oneOf(w.draw, week, 8*week, 1600*week)
	s := w.newSearch("")
	if level, inPath := strings.CutPrefix(s.path, "/r/"); inPath {
		s.query.Set("r", strings.Split(level, "/")[0])
	}
	s.path = "/v1/query/metrics"
	s.query.Del("progress")
	s.query.Set("name", "life")
	s.query.Set("query", fmt.Sprintf(counting().format, "type", s.text, window.Milliseconds()))
	if w.extra.IntN(2) == 0 {
		s.header.Set("X-Prometheus-Scrape-Timeout-Seconds", "10") // Prometheus' default
	}
	if s.tenant != "" && w.extra.IntN(2) == 0 {
		s.header.Del(tenantHeader)
		s.query.Set("tenant", s.tenant)
	}
	got := w.send(s.request)
	switch {
	case s.forbidden:
		w.expect(got, http.StatusForbidden)
	case starInName.MatchString(s.text):
		if w.expect(got, http.StatusBadRequest) {
			w.happened("scrape with a mistake")
		}
	case got.status == http.StatusForbidden && s.analyst: // who may read none of the selector's streams
	case got.status == http.StatusBadRequest && bytes.Contains(got.body, []byte("retention cutoff")):
		w.happened("scrape before a cutoff")
	case w.expect(got, http.StatusOK):
		w.judgeScrape(s, window, w.decodeGauge(got))
	}
}

func (w *world) decodeGauge(got *response) (byType map[string]float64) {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(got.body))
	if err != nil {
		w.violate(BrokenPromise, "Prometheus cannot read a scrape: %v: %s", err, got)
	}
	byType = map[string]float64{}
	for _, sample := range families["life"].GetMetric() {
		kind := ""
		for _, label := range sample.GetLabel() {
			kind = label.GetValue()
		}
		byType[kind] += sample.GetGauge().GetValue()
	}
	return byType
}

func (w *world) judgeScrape(s *search, window time.Duration, found map[string]float64) {
	slack := 2 * day // covers the lead after a correction
	for _, m := range w.machines {
		slack = max(slack, 2*day+m.clockOffset().Abs())
	}
	t, by := w.table(eventsTable), w.reader(s.asked, s.began)
	count := func(margin time.Duration) map[string]limits {
		return t.evaluate(counting(), s.filter, "type", between(w.now().Add(-window-margin), w.now().Add(margin)), by)
	}
	least, most := count(-min(slack, window/2)), count(slack)
	for kind, value := range found {
		if value > most[kind].most {
			w.violate(WrongData, "a scrape of %.300s has %v for %.40q, and the model at most %v", s.query.Get("query"), value, kind, most[kind].most)
		}
	}
	for kind, want := range least {
		if slack < window/2 && found[kind] < want.least {
			w.violate(WrongData, "a scrape of %.300s has %v for %.40q, and the model at least %v", s.query.Get("query"), found[kind], kind, want.least)
		}
	}
	w.happened("scrape")
	if s.query.Has("tenant") {
		w.happened("scrape with the parameter tenant")
	}
}
