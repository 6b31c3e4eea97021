// Package describe answers the routes of Loki's API that say which labels, streams and fields exist,
// and how much they hold. Package httpapi has the rights and the limits, and package loki the parameters.
//
// The two kinds of streams are described in different ways:
//
//	label sets          from the index of names, checked against the times (names.go)
//	ordinary streams    their names from that index; types and levels from their newest events
//
// A request without a selector describes both kinds; see offersOrdinary. The package starts no goroutine.
package describe

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/query/recheck"
)

// Lister lists streams: *coordinator.Coordinator.
type Lister interface {
	List(context.Context, *coordinator.ListRequest) (*coordinator.ListResult, error)
}

// Engine runs queries: *query.Engine.
type Engine interface {
	Logs(context.Context, *query.LogsRequest) (*query.Page, error)
	Metric(context.Context, *logql.Query, logql.Grid, query.Options) ([]logql.Series, error)
}

// Call is one request. It belongs to one goroutine.
type Call struct {
	*loki.Request
	Route   loki.Route
	Name    string     // of the label or the field in the path
	Form    url.Values // from which Request was read
	Options query.Options

	Lister  Lister
	Engine  Engine
	Checker recheck.Checker // of cached responses
	// Explain returns the likely causes of a surprising sample.
	Explain func([]query.Event) []string

	warnings     []string
	furtherPages int // of listings, beyond the first page of each
	overflows    int // streams whose moved labels were needed
}

// Response is a JSON object, apart from its warnings.
type Response struct {
	object   []byte
	warnings []string
}

// Bytes estimates the response's memory.
func (r Response) Bytes() int { return len(r.object) }

// WithWarnings returns the response with other warnings before its own.
func (r Response) WithWarnings(first []string) Response {
	return Response{r.object, slices.Concat(first, r.warnings)}
}

// Body returns the pieces of the response's body. The caller must not change them.
func (r Response) Body() [][]byte {
	if len(r.warnings) == 0 {
		return [][]byte{r.object, []byte("\n")}
	}
	warnings, _ := json.Marshal(r.warnings) // strings have no error
	return [][]byte{r.object[:len(r.object)-len("}")], fmt.Appendf(nil, `,"warnings":%s}`+"\n", warnings)}
}

// Respond computes the response, or takes an expensive one from the cache. With fresh, it always computes.
func (c *Call) Respond(ctx context.Context, cache *Cache, now time.Time, fresh bool) (Response, error) {
	key := c.cacheKey(now)
	cached, found := cache.get(key)
	if found && !fresh && !c.isOutdated(ctx, cached.origin) {
		return cached.repeated(), nil
	}
	origin := c.Checker.Begin()
	value, err := c.compute(ctx)
	if err != nil {
		return Response{}, err
	}
	object, err := json.Marshal(value)
	if err != nil {
		return Response{}, err
	}
	response := Response{object, c.warnings}
	if c.wasExpensive() && ctx.Err() == nil { // an interrupted program has no valid result
		cache.put(entry{key, origin, response})
	}
	return response, nil
}

func (c *Call) compute(ctx context.Context) (any, error) {
	switch c.Route {
	case loki.Labels:
		return c.labels(ctx)
	case loki.LabelValues:
		return c.values(ctx)
	case loki.Series:
		return c.series(ctx)
	case loki.DetectedLabels:
		return c.detectedLabels(ctx)
	case loki.Fields, loki.FieldValues:
		return c.fields(ctx)
	case loki.Stats:
		return c.stats(ctx)
	}
	return c.volume(ctx)
}

func (c *Call) warn(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// parse reads a query that this package has built around the request's selector.
func (c *Call) parse(ctx context.Context, text string) (*logql.Query, error) {
	q, err := logql.ParseFor(c.Tenant, text)
	if err != nil {
		return nil, &loki.ParameterError{Name: "query", Reason: "cannot be used on this route: " + err.Error()}
	}
	for _, program := range q.Programs() {
		program.InterruptOn(ctx.Done())
	}
	return q, nil
}

func (c *Call) selector(ctx context.Context, text string) (*logql.Program, error) {
	q, err := c.parse(ctx, text)
	if err != nil {
		return nil, err
	}
	return q.Programs()[0], nil
}

// sampleBytes limits the sample of a selector, so that several fit into memory.
const sampleBytes = 4 << 20

// sample reads only the newest events of each selector: an editor asks at every keystroke.
// If a selector has more events, cutAt is the size of its sample.
func (c *Call) sample(ctx context.Context, programs []*logql.Program) (events []query.Event, cutAt int, err error) {
	for _, program := range programs {
		request := c.Page
		request.Options, request.Program, request.MaxBytes = c.Options, program, sampleBytes
		page, err := c.Engine.Logs(ctx, &request)
		if err != nil {
			return nil, 0, err
		}
		events = append(events, page.Events...)
		if page.Next != nil {
			cutAt = len(page.Events)
		}
	}
	return events, cutAt, nil
}
