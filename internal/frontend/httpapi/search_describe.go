package httpapi

import (
	"bufio"
	"context"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/describe"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/recheck"
)

// describe serves the routes for pickers, completion and Logs Drilldown.
func (s *search) describe(ctx context.Context) (*searchResult, error) {
	fresh := strings.Contains(s.r.Header.Get("Cache-Control"), "no-cache")
	response, err := s.describer(ctx).Respond(ctx, &s.handler.described, s.handler.physical(), fresh)
	if err != nil {
		return nil, err
	}
	write := func(w *bufio.Writer) {
		for _, piece := range response.WithWarnings(s.cutoff).Body() {
			w.Write(piece)
		}
	}
	return &searchResult{media: typeJSON, write: write}, s.hold(ctx, response.Bytes())
}

func (s *search) describer(ctx context.Context) *describe.Call {
	return &describe.Call{
		Request: s.Request, Route: s.route, Name: s.r.PathValue("name"), Form: s.form, Options: s.options,
		Lister: s.handler.lister, Engine: s.handler.engine,
		Checker: recheck.Checker{Source: s.handler.changes, View: s.handler.view},
		Explain: func(events []engine.Event) []string { return s.warnings(ctx, events, nil) },
	}
}
