package httpapi

import (
	"bufio"
	"errors"
	"net/http"
	"net/url"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
)

// This file has what sets a scrape apart from another instant query. Nobody reads a scrape's warnings,
// and a number that is too low silences an alert. So a scrape fails if it cannot read all events of its range,
// or if its query has an evident mistake.

const scrapeRoute = "GET /v1/query/metrics"

func (h *queryHandler) scrape(w *answer, r *http.Request) error {
	err := h.serve(w, r, loki.Instant)
	if wrong, ok := errors.AsType[*loki.ParameterError](err); ok && errors.Is(wrong.Cause, loki.ErrLogQuery) {
		return problem.BadInput("query", "is a log query, which has no value: count its events, as in sum(count_over_time(QUERY [5m]))")
	}
	return err
}

func (s *search) isScrape() bool { return s.r.Pattern == scrapeRoute }

// confineScrape applies the parameter tenant, which is for the versions of Prometheus that send no header.
func (s *search) confineScrape(form url.Values) error {
	tenant, err := scrapeTenant(form, s.w.tenant.Name())
	if err == nil {
		s.w.tenant = tenancy.Named(tenant)
	}
	return err
}

// prepareScrape follows prepare and warnOfCutoff.
func (s *search) prepareScrape() (err error) {
	if s.gauge, err = scrapeGaugeName(s.form); err != nil {
		return err
	}
	if s.Timeout, err = scrapeTimeout(s.r.Header.Get(headerScrapeTimeout), s.form, s.Timeout); err != nil {
		return err
	}
	if mistake := causes.Mistake(s.Texts[0], s.Tenant); mistake != "" {
		return problem.BadInput("query", "has a mistake, which would make its alerts wrong. "+mistake)
	}
	if len(s.cutoff) > 0 {
		return problem.BadInput("query", "would count too few events: shorten its range. "+s.cutoff[0])
	}
	for _, program := range s.Programs {
		if err := s.checkReadsAny(program); err != nil {
			return err
		}
	}
	return nil
}

// checkReadsAny refuses a selector of which the caller may read no stream, since it would always count zero.
func (s *search) checkReadsAny(program *logql.Program) error {
	names, prefix := program.Streams()
	selected := round.Select(program, s.options.Readable)
	if names != nil || len(selected.Names)+len(selected.Prefixes) > 0 { // readable has checked the names
		return nil
	}
	return s.w.caller.Check(readGrant(access.Streams(prefix)))
}

func (s *search) gaugeResult(series []logql.Series, warnings []string) *searchResult {
	write := func(w *bufio.Writer) { writeGauge(w, s.gauge, s.Texts[0], series, warnings) }
	return &searchResult{media: typeScrape, write: write}
}
