package life

import (
	"slices"
	"strings"
)

// pickerResponse is the response of any route for labels and fields.
type pickerResponse struct {
	Data     []any
	Values   []string
	Fields   []struct{ Label string }
	Warnings []string
}

// items lists the values, the streams of series, and "" for the field n.
func (p *pickerResponse) items() []string {
	items := p.Values
	for _, item := range p.Data {
		if series, ok := item.(map[string]any); ok {
			item = series["stream"]
		}
		text, _ := item.(string)
		items = append(items, text)
	}
	for _, field := range p.Fields {
		if field.Label == "n" {
			items = append(items, "")
		}
	}
	return items
}

// fillPicker asks for labels or fields, as an editor of queries does.
func (w *world) fillPicker() {
	route := oneOf(w.draw, "labels", "label/stream/values", "label/type/values", "series", "detected_fields", "detected_field/type/values")
	s := w.newSearch(route)
	covers := between(w.withSpan(s, w.drawBound))
	s.query.Set(map[bool]string{true: "match[]", false: "query"}[route == "series"], s.text)
	sampled := strings.HasPrefix(route, "detected_")
	if sampled {
		s.query.Set("line_limit", "50")
		s.query.Set("limit", "100")
	}
	if (route == "labels" || route == "series") && w.extra.IntN(2) == 0 {
		s.header.Set("X-Loki-Response-Encoding-Flags", "categorize-labels")
	}
	s.header.Set("Cache-Control", "no-cache")
	var response pickerResponse
	got := w.ask(s)
	if got == nil || !w.decode(got, got.body, &response) || route == "labels" {
		return
	}
	if got.header.Get("Dunlin-Cutoff") != "" { // that warning comes first, and excuses no missing item
		response.Warnings = response.Warnings[1:]
	}

	label := "stream"
	switch route {
	case "label/type/values", "detected_field/type/values":
		label = "type"
		s.add(filter{"", func(f fact) bool { return f.kind != "" }})
	case "detected_fields":
		label = ""
		s.add(filter{"", func(f fact) bool { return f.number() > 0 || f.line != nil }})
	}
	t, items := w.table(eventsTable), response.items()
	count := measure{sample: func(fact) float64 { return 1 }, combine: func(a, b float64) float64 { return a + b }}
	expected := t.evaluate(count, s.filter, label, covers, w.reader(s.asked, s.began))
	for _, item := range items {
		allowed := expected[item].most > 0
		if route == "label/stream/values" { // the list of names knows no times or types, and lags behind deletes
			allowed = t.partitions[item] != nil && s.mayRead(item)
		}
		if !allowed {
			w.violate(WrongData, "%s of %.200s has %.40q", route, s.text, item)
		}
	}
	for item, events := range expected {
		if events.least > 0 && !sampled && len(response.Warnings) == 0 && !slices.Contains(items, item) {
			w.violate(WrongData, "%s of %.200s lacks %.40q", route, s.text, item)
		}
	}
}
