package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/describe"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/query/running"
)

// queryEngine runs queries: *query.Engine.
type queryEngine interface {
	Logs(context.Context, *engine.LogsRequest) (*engine.Page, error)
	Metric(context.Context, *logql.Query, logql.Grid, engine.Options) ([]logql.Series, error)
}

const (
	headerExamined = "Dunlin-Examined"
	headerProgress = "Dunlin-Progress"
	// headerExpires says that events in NDJSON have the field expires. Clients of release 0.8 require it.
	headerExpires = "Dunlin-Expires"
)

// cursorPageBytes limits a page that need not be complete, so that several fit into memory.
const cursorPageBytes = 4 << 20

var errQueryTimeout = errors.New("the query has not finished")

// queryHandler serves Loki's query API and scrapes.
type queryHandler struct {
	engine     queryEngine
	rejections rejectionSource // nil: empty results do not mention them
	searches   *searchLimiter
	described  describe.Cache

	lister   rows.Coordinator
	changes  tail.Source // to check that cached labels are not of deleted events
	input    *requestReader
	view     func() *schema.View
	physical func() time.Time
	panics   *panics.Guard
}

// search is one request to a route of Loki's API.
type search struct {
	*loki.Request
	handler *queryHandler
	w       *answer
	r       *http.Request
	route   loki.Route
	form    url.Values
	began   time.Time
	text    string // of the query or the selectors, for administrators

	forTail bool   // the search finds the history of a live tail
	gauge   string // the name of a scrape's metric

	options engine.Options
	cutoff  []string // the warning of a retention cutoff, if any. It comes before all others.
}

// searchResult is a complete result. The response begins only then, so that every failure has a status.
type searchResult struct {
	media string
	next  *engine.Position
	write func(*bufio.Writer)

	warnings []string       // for headerWarnings
	events   []engine.Event // of a live tail's history, in place of all the above
}

func (h *queryHandler) serve(w *answer, r *http.Request, route loki.Route) (err error) {
	s := &search{handler: h, w: w, r: r, route: route, began: time.Now()}
	outcome := "failed" // by a panic
	defer func() { h.searches.requests.WithLabelValues(outcome).Inc() }()
	err = s.serve()
	outcome = outcomeOf(err, w.gone)
	return err
}

func (s *search) serve() error {
	if err := s.prepare(); err != nil {
		return err
	}
	s.cutoff = s.warnOfCutoff()
	if s.isScrape() {
		if err := s.prepareScrape(); err != nil {
			return err
		}
	}
	result, err := s.run()
	if err != nil {
		return err
	}
	// A grant may have ended since watchRights last looked.
	if err := checkStillReadable(&s.w.caller, s.options.Readable); err != nil {
		return err
	}
	h := s.w.Header()
	h.Set("Content-Type", result.media)
	h.Set("Cache-Control", "no-store")
	h.Set(headerExamined, strconv.FormatInt(s.options.Progress.Examined(), 10))
	if s.route == loki.Range {
		h.Set(headerExpires, "1")
	}
	if result.next != nil {
		h.Set(headerNext, loki.Cursor(result.next))
	}
	if len(result.warnings) > 0 {
		h.Set(headerWarnings, loki.WarningsHeader(slices.Concat(s.cutoff, result.warnings)))
	}
	s.w.WriteHeader(http.StatusOK)
	out := bufio.NewWriterSize(s.w, pieceBytes)
	result.write(out)
	return out.Flush()
}

// prepare admits the request, and reads its parameters and the caller's rights.
func (s *search) prepare() error {
	form, err := s.handler.input.readForm(s.w, s.r)
	if err != nil {
		return err
	}
	if err := s.handler.searches.admit(s.r.Context(), s.w.holder); err != nil {
		return err
	}
	if s.isScrape() {
		if err := s.confineScrape(form); err != nil {
			return err
		}
	}
	tenant := s.w.tenant.Name()
	if s.Request, err = loki.Parse(s.route, form, tenant, s.handler.physical()); err != nil {
		return err
	}
	s.form = form
	s.text = strings.Join(slices.Concat(form["query"], form["match[]"], form["match"]), " ")
	s.options.Progress = new(engine.Progress)
	s.ReadFlags(s.r.Header.Get(loki.FlagsHeader))
	if s.options.Level, err = lokiLevel(s.w.level, s.Level); err != nil {
		return err
	}
	if s.options.Table, err = rows.Table(s.handler.view(), schema.EventsTable); err != nil {
		return err
	}
	s.options.Readable, err = s.w.readable(s.Programs)
	return err
}

// run computes the result, until the timeout passes, the client leaves or loses its right, an
// administrator cancels the query, or the node stops.
func (s *search) run() (*searchResult, error) {
	limiter := s.handler.searches
	ctx, cancel := context.WithCancelCause(s.r.Context())
	defer cancel(nil)
	defer context.AfterFunc(limiter.stopping, func() { cancel(coordinator.ErrStopping) })()
	// A deadline would also end the current round, whose error blames the replicas.
	defer time.AfterFunc(s.Timeout, func() { cancel(s.timeoutError()) }).Stop()
	s.w.rc.SetReadDeadline(time.Time{}) // the server's deadlines are for shorter requests
	s.w.rc.SetWriteDeadline(time.Time{})
	defer s.reportProgress(ctx)()
	defer s.watchRights(ctx, cancel)()
	listed := limiter.listed.Add(running.Request{
		User: s.w.caller.Name, From: s.w.caller.From, Text: s.text, Began: s.began, Progress: s.options.Progress, Cancel: cancel,
	})
	defer listed.Remove()

	if err := limiter.acquire(ctx, s.w.holder); err != nil {
		return nil, err
	}
	defer limiter.running.Give(s.w.holder, 1)
	listed.Start()
	for _, program := range s.Programs {
		program.InterruptOn(ctx.Done())
	}
	s.options.Hold = func(bytes int) error { return s.hold(ctx, bytes) }
	kind, compute := "labels", s.describe
	if s.Metric != nil {
		kind, compute = "metric", s.metric
	} else if s.forTail {
		kind, compute = "logs", s.history
	} else if s.route == loki.Range {
		kind, compute = "logs", s.logs
	}
	admitted := time.Now() // waiting behind the queries of others is no cost of this user
	result, err := compute(ctx)
	s.w.caller.Usage().RecordQuery(s.options.Progress.Examined(), time.Since(admitted))
	limiter.duration.WithLabelValues(kind).Observe(time.Since(s.began).Seconds())
	if ctx.Err() != nil { // also without an error: an interrupted program has no valid result
		return nil, context.Cause(ctx)
	}
	return result, err
}

func (s *search) timeoutError() error {
	return fmt.Errorf("%w within %s, and was about %.0f%% done: select fewer streams or a shorter time range, or raise the timeout",
		errQueryTimeout, units.FormatDuration(s.Timeout), 100*s.options.Progress.Done())
}

// reportProgress sends an informational response each second, if the client has asked for that.
// Until stop returns, its goroutine owns the response.
func (s *search) reportProgress(ctx context.Context) (stop func()) {
	if !s.Progress || !s.r.ProtoAtLeast(1, 1) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		h := s.w.Header()
		for conc.Sleep(ctx, time.Second) == nil {
			h.Set(headerExamined, strconv.FormatInt(s.options.Progress.Examined(), 10))
			h.Set(headerProgress, strconv.FormatFloat(s.options.Progress.Done(), 'f', 3, 64))
			s.w.rc.SetWriteDeadline(time.Now().Add(s.w.unread))
			s.w.WriteHeader(http.StatusProcessing)
			s.w.rc.SetWriteDeadline(time.Time{})
		}
		h.Del(headerExamined)
		h.Del(headerProgress)
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

func (s *search) summary(warnings []string) loki.Summary {
	return loki.Summary{Examined: s.options.Progress.Examined(), Duration: time.Since(s.began), Warnings: slices.Concat(s.cutoff, warnings)}
}

func (s *search) page(ctx context.Context, program *logql.Program, entries bool) (*engine.Page, error) {
	request := s.Page
	request.Options = s.options
	request.Program = program
	request.Entries = entries
	request.Timeout = max(s.Timeout-time.Since(s.began), time.Millisecond)
	return s.handler.engine.Logs(ctx, &request)
}

func (s *search) logs(ctx context.Context) (*searchResult, error) {
	program := s.Programs[0]
	asLines := accepts(s.r.Header, ingest.MediaType)
	if asLines {
		s.Page.MaxBytes = cursorPageBytes
		s.Page.Expiries = true
	}
	page, err := s.page(ctx, program, !asLines || program.HasLineFormat() || s.Parsed)
	if err != nil {
		return nil, err
	}
	if err := s.refuseAmbiguous(ctx, page.Events); err != nil {
		return nil, err
	}
	warnings := s.warnings(ctx, page.Events, nil)
	if asLines {
		write := func(w *bufio.Writer) { s.WriteLines(w, page.Events) }
		return &searchResult{media: ingest.MediaType, next: page.Next, write: write, warnings: warnings}, nil
	}
	if err := s.checkComplete(page); err != nil {
		return nil, err
	}
	warnings = append(warnings, failureRemarks(page.Events)...)
	write := func(w *bufio.Writer) { s.WriteStreams(w, page.Events, s.summary(warnings)) }
	return &searchResult{media: typeJSON, next: page.Next, write: write}, nil
}

// checkComplete is for Loki's clients. They know no cursor, and would take a short page for all that matches.
func (s *search) checkComplete(page *engine.Page) error {
	if n := len(page.Events); page.Next != nil && n < s.Page.Limit {
		return problem.BadInput("limit", fmt.Sprintf("is %d, and only %d of these events fit into a response of %d MiB: lower the limit, or use dunlin query",
			s.Page.Limit, n, engine.MaxPageBytes>>20))
	}
	return nil
}

func (s *search) metric(ctx context.Context) (*searchResult, error) {
	series, err := s.handler.engine.Metric(ctx, s.Metric, s.Grid, s.options)
	if err != nil {
		return nil, err
	}
	if err := s.refuseAmbiguous(ctx, nil); err != nil {
		return nil, err
	}
	warnings := s.warnings(ctx, nil, series)
	if n := s.options.Progress.TextLines(); n > 0 {
		warnings = append(warnings, causes.TextLines(n))
	}
	if s.isScrape() {
		return s.gaugeResult(series, warnings), nil
	}
	write := func(w *bufio.Writer) { loki.WriteSeries(w, s.route, s.Metric, series, s.summary(warnings)) }
	return &searchResult{media: typeJSON, write: write}, nil
}
