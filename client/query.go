package client

import (
	"context"
	"errors"
	"iter"
	"net/url"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// ErrNoQueries means that the node runs a release without queries, or that the cluster's feature
// level is too low for them. Test for it with errors.Is.
var ErrNoQueries = errors.New("the cluster does not offer queries until all nodes are upgraded")

// QueryOptions say which times a query covers, and how many replicas it reads.
type QueryOptions struct {
	// From and To are event times. A log query covers [From, To), where a zero time is no bound.
	// A metric query has points at From, From+Step and so on, up to To. There, a zero To is now.
	From, To time.Time
	// Step is the distance between the points of a metric query. With 0, the only point is at To.
	Step time.Duration
	// Limit is the maximum number of events of a log query; 0 is no limit.
	Limit int
	// Desc makes a log query return the newest events first.
	Desc bool
	// Expiries has no effect.
	//
	// Deprecated: a log query always sets Event.Expires.
	Expiries bool
	// Level is the read consistency level; empty is quorum.
	Level string
	// Tenant is the X-Scope-OrgID with which lines were pushed; empty for those pushed without one.
	Tenant string
	// Timeout limits each request: one page of a log query, or a whole metric query. 0 is 30 s.
	// A request that has used up this time fails with status 504, and is not retried.
	Timeout time.Duration
	// Progress, if set, is called about once a second during a request, from another goroutine.
	// It must not block.
	Progress func(QueryProgress)
	// Warning, if set, gets each sentence in which the node names a likely cause of an empty or
	// surprising result, such as a label that no event has, or a From before a retention cutoff.
	// It is called before the result is returned.
	Warning func(string)
}

// QueryProgress is a node's report on a request that is still running.
type QueryProgress struct {
	Examined int64   // events that the request has examined
	Done     float64 // estimated fraction of the request, from 0 to 1
}

// Match is an event that a log query has found. Its Data is as stored; Pushed decodes that of a pushed line.
type Match struct {
	Event
	// Line is the result of the query's line_format stage; nil if the query has none.
	Line *string `json:"line,omitempty"`
	// Error says why a stage could not process the event, such as "LabelFilterErr"; usually "".
	// Such an event has passed that stage unjudged, unless the query adds | __error__="".
	Error string `json:"__error__,omitempty"`
}

// Series is one result of a metric query.
type Series struct {
	Labels map[string]string
	Points []Point // in time order; a point without events is absent
}

// Point is the value of a series at a time. A division by zero gives NaN or an infinity.
type Point struct {
	Time  time.Time
	Value float64
}

// queryPageEvents is the largest page that nodes serve.
const queryPageEvents = 5000

// Query runs a LogQL log query, such as {stream="orders"} |= "timeout". It yields the matching
// events by id and then by stream, and requests pages as the caller consumes them. If a node fails,
// another node continues at the same position. An error ends the sequence.
func (c *Client) Query(ctx context.Context, logql string, o QueryOptions) iter.Seq2[Match, error] {
	return paged("", queryPageEvents, o.Limit, func(cursor string, n int) ([]Match, *string, error) {
		form := url.Values{
			"query":     {logql},
			"start":     {queryTime(o.From, event.MinTime)},
			"end":       {queryTime(o.To, event.MaxTime)},
			"limit":     {strconv.Itoa(n)},
			"direction": {"forward"},
			"expires":   {"1"}, // without it, a node of release 0.8 leaves the field out
		}
		if o.Desc {
			form.Set("direction", "backward")
		}
		if !o.From.IsZero() && !o.From.After(event.MinTime) {
			form.Set("bounded", "1") // or the node takes this start for none, and warns of no cutoff
		}
		set(form, "cursor", cursor)
		page, err := c.query(ctx, "query_range", form, o)
		if err != nil {
			return nil, nil, err
		}
		o.warn(withoutHandledCutoff(ctx, page.header, decodeWarnings(page.header)))
		matches, err := decodeMatches(page)
		if next := page.header.Get("Dunlin-Next"); next != "" {
			return matches, &next, err
		}
		return matches, nil, err
	})
}

// QueryMetric runs a LogQL metric query, such as sum by (type) (count_over_time({stream="orders"}[1h])).
// The series are sorted by their labels, unless sort or sort_desc orders a result of one point.
func (c *Client) QueryMetric(ctx context.Context, logql string, o QueryOptions) ([]Series, error) {
	end := queryTime(o.To, c.cfg.Now())
	route, form := "query", url.Values{"query": {logql}, "time": {end}}
	if o.Step != 0 {
		if o.From.IsZero() {
			return nil, errors.New("client: the query has a Step and no From: give the time of its first point")
		}
		route = "query_range"
		form = url.Values{
			"query": {logql},
			"start": {queryTime(o.From, event.MinTime)},
			"end":   {end},
			"step":  {strconv.FormatFloat(o.Step.Seconds(), 'f', -1, 64)},
			"align": {"0"}, // else a query on labels has its points at multiples of the step
		}
	}
	response, err := c.query(ctx, route, form, o)
	if err != nil {
		return nil, err
	}
	series, warnings, err := decodeSeries(response)
	o.warn(withoutHandledCutoff(ctx, response.header, warnings))
	return series, err
}

func (o *QueryOptions) warn(warnings []string) {
	if o.Warning == nil {
		return
	}
	for _, warning := range warnings {
		o.Warning(warning)
	}
}

// queryTime formats a time in RFC 3339, because the unit of a small Unix time is ambiguous.
func queryTime(t, ifZero time.Time) string {
	if t.IsZero() {
		t = ifZero
	}
	return t.UTC().Format(time.RFC3339Nano)
}
