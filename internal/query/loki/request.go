// Package loki reads the parameters of Loki's HTTP query API, and encodes its responses. It follows
// that API's documentation. Package httpapi has the routes, the rights and the limits.
//
// Unknown parameters are ignored, because Loki's clients add their own.
package loki

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query"
)

// Route says which parameters a request has.
type Route uint8

// The routes.
const (
	Instant Route = iota
	Range
	Labels
	LabelValues
	Series
	Fields
	FieldValues
	DetectedLabels
	Stats
	Volume
	VolumeRange
)

// DefaultTimeout ends a request that names no timeout.
const DefaultTimeout = query.DefaultTimeout

const (
	maxTimeout    = time.Hour
	defaultEvents = 100
	defaultPoints = 250
	defaultFields = 1000 // fields or values in a response, and events in their sample
	maxSelectors  = 8

	allStreams = `{stream=~".+"}`
)

// Request is the parameters of a request, with defaults for those that are missing.
type Request struct {
	Level    string
	Timeout  time.Duration
	Progress bool // the client wants informational responses
	// OwnPoints says that a metric's points must lie where the client has asked, even on labels.
	OwnPoints bool
	// Parsed says that events in NDJSON have the labels that the stages have made.
	Parsed bool

	Tenant      string
	Categorized bool     // see ReadFlags
	Texts       []string // the query, or each selector
	Unselected  bool     // the request has no selector, so Texts has one of all streams

	// Programs select the events: those of the query, or one for each selector.
	Programs []*logql.Program

	Metric *logql.Query // nil unless the request is a metric query
	Grid   logql.Grid

	// Page is a log query, or the sample for labels and fields. It lacks the program and the options.
	Page query.LogsRequest
	// Items limits a list of fields, of their values, or of volumes.
	Items  int
	Volume Aggregation
}

// Parse reads the parameters of a route. The tenant is the value of labelset.Header.
// The error is a *ParameterError.
func Parse(route Route, form url.Values, tenant string, now time.Time) (*Request, error) {
	p := &parameters{form: form, tenant: tenant}
	if err := labelset.CheckTenant(tenant); err != nil {
		p.refuse(labelset.Header, err.Error())
	}
	q := &Request{
		Tenant:   tenant,
		Level:    p.text("r"),
		Timeout:  p.duration("timeout", DefaultTimeout),
		Progress: p.choice("progress", "0", "1") == "1",
	}
	q.OwnPoints = p.choice("align", "1", "0") == "0"
	q.Parsed = p.choice("parsed", "0", "1") == "1"
	if q.Timeout > maxTimeout {
		p.refuseValue("timeout", "use at most 1h")
	}
	if route == Instant || route == Range {
		q.readQuery(p, route, now)
	} else {
		q.readSample(p, route, now)
	}
	if route >= Stats && len(q.Programs) > 1 {
		p.refuse("match[]", "cannot be added up: give one selector, in query")
	}
	if route == Volume || route == VolumeRange {
		q.readVolume(p, route, now)
	}
	return q, p.err
}

// FlagsHeader is the header of a request that ReadFlags reads.
const FlagsHeader = "X-Loki-Response-Encoding-Flags"

// ReadFlags applies the flag categorize-labels, which Grafana sends with its queries.
// Such a request gets the points and labels that Grafana expects of Loki. Other clients choose
// their points themselves. A query on labels gets the points of Loki without the flag too.
func (q *Request) ReadFlags(header string) {
	q.Categorized = strings.Contains(header, "categorize-labels")
	if !q.OwnPoints && (q.Categorized || q.OnLabels()) {
		q.Grid = q.Grid.Aligned()
	}
}

// OnLabels reports whether any selector of the request is on pushed labels.
func (q *Request) OnLabels() bool { return slices.ContainsFunc(q.Programs, (*logql.Program).OnLabels) }

// EventTimes returns the times [from, to) of all events that the request can find.
func (q *Request) EventTimes() (from, to int64) {
	if q.Metric == nil {
		return q.Page.From, q.Page.To
	}
	from, to = q.Grid.Start, q.Grid.Start
	for _, program := range q.Programs {
		first, end := program.Span(q.Grid)
		from, to = min(from, first), max(to, end)
	}
	return from, to
}

func (q *Request) readQuery(p *parameters, route Route, now time.Time) {
	q.Texts = []string{p.text("query")}
	parsed := p.query("query", q.Texts[0])
	if parsed == nil {
		return
	}
	q.Programs = parsed.Programs()
	switch {
	case parsed.IsMetric() && route == Instant:
		at := p.nanoseconds("time", p.time("time", now))
		q.Metric = parsed
		q.Grid = logql.Grid{Start: at, End: at}
	case parsed.IsMetric():
		q.Metric = parsed
		q.Grid = p.grid(now)
	case route == Instant:
		p.refuseBecause(ErrLogQuery, "query", ErrLogQuery.Error())
	default:
		q.Page.From, q.Page.To = p.eventTimes(now, time.Hour)
		q.Page.Backward = p.choice("direction", "backward", "forward") == "backward"
		q.Page.Limit = p.count("limit", defaultEvents, query.MaxPageEvents)
		q.Page.After = p.cursor()
		if strings.Trim(p.text("interval"), "0.s") != "" {
			p.refuse("interval", "is not supported: leave it out, or count with a metric query")
		}
	}
}

func (q *Request) readSample(p *parameters, route Route, now time.Time) {
	q.Page = query.LogsRequest{Backward: true, Limit: query.MaxPageEvents}
	q.Page.From, q.Page.To = p.eventTimes(now, 6*time.Hour)
	// To find the labels of a line, Grafana gives the line's millisecond as both start and end.
	if q.Page.From == q.Page.To {
		q.Page.To += int64(time.Millisecond)
	}
	if route == Fields || route == FieldValues {
		q.Page.Limit = p.count("line_limit", defaultFields, query.MaxPageEvents)
		q.Items = p.count("limit", defaultFields, 1_000_000)
	}
	name, selectors := "match[]", slices.Concat(p.form["match[]"], p.form["match"])
	if text := p.text("query"); text != "" || len(selectors) == 0 {
		name = "query"
		selectors = append(selectors, text)
	}
	if len(selectors) > maxSelectors {
		p.refuse(name, fmt.Sprintf("is given %d times: use at most %d selectors", len(selectors), maxSelectors))
		return
	}
	for _, text := range selectors {
		if text == "{}" { // logcli's way to ask for all series
			text = ""
		}
		q.Unselected = text == "" && len(selectors) == 1
		switch parsed := p.query(name, cmp.Or(text, allStreams)); {
		case parsed == nil:
		case parsed.IsMetric():
			p.refuse(name, `is a metric query: use a selector, such as {stream=~"shop/.*"}`)
		default:
			q.Programs = append(q.Programs, parsed.Programs()...)
			q.Texts = append(q.Texts, cmp.Or(text, allStreams))
		}
	}
}

// query returns nil if the text is refused.
func (p *parameters) query(name, text string) *logql.Query {
	if text == "" {
		p.refuse(name, `is missing: give LogQL, such as {stream=~"shop/.*"} |= "timeout"`)
		return nil
	}
	parsed, err := logql.ParseFor(p.tenant, text)
	if err != nil {
		p.refuseBecause(err, name, "has an error at "+err.Error())
		return nil
	}
	return parsed
}

// span reads start and end. Without a start, the span reaches back from the end, or from now if that is earlier.
func (p *parameters) span(now time.Time, length time.Duration) (start, end time.Time) {
	end = p.time("end", now)
	if end.Before(now) {
		now = end
	}
	start = p.time("start", now.Add(-p.duration("since", length)))
	if end.Before(start) {
		p.refuse("end", fmt.Sprintf("is %s, which is before the start, %s", end.UTC().Format(time.RFC3339Nano), start.UTC().Format(time.RFC3339Nano)))
	}
	return start, end
}

// eventTimes is the span, cut to the times that events can have.
func (p *parameters) eventTimes(now time.Time, length time.Duration) (from, to int64) {
	clamp := func(t time.Time) int64 {
		return min(max(int64(t.Sub(event.MinTime)), 0), event.MaxTime.UnixNano()) // Sub saturates
	}
	start, end := p.span(now, length)
	return clamp(start), clamp(end)
}

func (p *parameters) grid(now time.Time) logql.Grid {
	start, end := p.span(now, time.Hour)
	step := p.duration("step", max((end.Sub(start)/defaultPoints).Truncate(time.Second), time.Second))
	grid := logql.Grid{Start: p.nanoseconds("start", start), End: p.nanoseconds("end", end), Step: int64(step)}
	if err := grid.ValidateRequest(); err != nil {
		p.refuse("step", "does not suit the range: "+err.Error())
	}
	return grid
}
