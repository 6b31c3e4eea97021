package httpapi

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/describe"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// erasureSampleTime limits all reads that explain the result of one erasure's search.
const erasureSampleTime = 3 * time.Second

// erasureSampler reads some events of an erasure's selector, to explain the search's result. It does not
// use the type search, which would list the selector among the running queries. A read that fails costs
// only a warning.
type erasureSampler struct {
	handler   *erasureHandler
	w         *answer
	selection survey.Selection
	program   *logql.Program
}

func (s erasureSampler) warnings(ctx context.Context, found bool) []client.ErasureWarning {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(erasureSampleTime, cancel).Stop() // a deadline would count as a timeout of replicas

	result := causes.Result{Found: found, Tenant: s.w.tenant.Name()}
	if options, ok := s.options(ctx); ok {
		result.Sample = func(selector string) []causes.Event {
			events, _ := s.newest(ctx, options, selector, causes.SampleEvents)
			return firstEvents(events)
		}
		result.SelectsNothing = func(selector string) bool {
			events, err := s.newest(ctx, options, selector, 1)
			return err == nil && len(events) == 0
		}
		result.HasPushed = func(label string) bool {
			request := &loki.Request{Tenant: result.Tenant}
			call := describe.Call{Request: request, Options: options, Lister: s.handler.store.coordinator, Engine: s.handler.engine}
			pushed, err := call.HasPushed(ctx, label)
			return pushed || err != nil
		}
	}
	warnings := []client.ErasureWarning{}
	for _, warning := range causes.ErasureWarnings(s.program, result) {
		warnings = append(warnings, client.ErasureWarning(warning))
	}
	return warnings
}

func (s erasureSampler) options(ctx context.Context) (o engine.Options, ok bool) {
	readable, err := s.w.readable(nil)
	o = engine.Options{Table: s.handler.view().Table(s.selection.Table), Level: quorum.Quorum, Readable: readable, Progress: new(engine.Progress)}
	o.Hold = func(bytes int) error { return s.handler.searches.results.Take(ctx, s.w.holder, int64(bytes)) }
	return o, err == nil && o.Table != nil
}

func (s erasureSampler) newest(ctx context.Context, o engine.Options, selector string, limit int) ([]engine.Event, error) {
	query, err := logql.ParseFor(s.w.tenant.Name(), selector)
	if err != nil {
		return nil, err
	}
	request := engine.LogsRequest{
		Options: o, Program: query.Programs()[0], From: s.selection.From.UnixNano(), To: s.selection.To.UnixNano(),
		Backward: true, Limit: limit, MaxBytes: causeSampleBytes,
	}
	request.Program.InterruptOn(ctx.Done())
	page, err := s.handler.engine.Logs(ctx, &request)
	if err != nil {
		return nil, err
	}
	return page.Events, ctx.Err() // an interrupted program has no valid result
}
