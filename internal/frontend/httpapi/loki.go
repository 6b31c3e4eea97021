package httpapi

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/describe"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/query/running"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// This file has the routes of Loki's query API, their forms and their errors. search.go runs a request.

const (
	lokiPath   = "/loki/api/v1/"
	readyRoute = "GET /ready"
	typeForm   = "application/x-www-form-urlencoded"
	// formBytes has room for the longest query and a cursor, escaped.
	formBytes = 128 << 10
)

// searchRoutes are the paths under lokiPath that queryHandler serves.
var searchRoutes = []struct {
	path  string
	route loki.Route
}{
	{"query", loki.Instant},
	{"query_range", loki.Range},
	{"labels", loki.Labels},
	{"label", loki.Labels},
	{"label/{name}/values", loki.LabelValues},
	{"series", loki.Series},
	{"detected_fields", loki.Fields},
	{"detected_field/{name}/values", loki.FieldValues},
	{"detected_labels", loki.DetectedLabels},
	{"index/stats", loki.Stats},
	{"index/volume", loki.Volume},
	{"index/volume_range", loki.VolumeRange},
}

func (a *API) lokiRoutes() (routes []route) {
	for _, at := range searchRoutes {
		handle := func(w *answer, r *http.Request) error { return a.queries.serve(w, r, at.route) }
		for _, method := range []string{"GET ", "POST "} {
			routes = append(routes, route{method + lokiPath + at.path, need{access.Read, selected}, handle})
		}
	}
	constant := func(body any) func(*answer, *http.Request) error {
		return func(w *answer, _ *http.Request) error { return w.json(http.StatusOK, body) }
	}
	return append(routes, []route{
		{"GET " + lokiPath + "drilldown-limits", anybody, constant(describe.Limits(a.cfg.Version, a.cfg.MaxSeries))},
		{"GET " + lokiPath + "status/buildinfo", anybody, constant(describe.BuildInfo(a.cfg.Version))},
		{readyRoute, anybody, a.getReady},
	}...)
}

// getReady is the health check of Loki's shippers. It needs no login, so only the admin port gives the reasons.
func (a *API) getReady(w *answer, _ *http.Request) error {
	status, text := http.StatusOK, "ready\n"
	if a.draining.Load() || a.env.Unready != nil && len(a.env.Unready()) > 0 {
		status, text = http.StatusServiceUnavailable, "not ready: /ready on the admin port says why\n"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, err := io.WriteString(w, text)
	return err
}

// levelInPath returns the level of /r/LEVEL/loki/…, or "". Grafana keeps the path of a data source's
// URL, and drops its query string.
func levelInPath(path string) string {
	rest, found := strings.CutPrefix(path, "/r/")
	level, rest, _ := strings.Cut(rest, "/")
	if !found || !strings.HasPrefix(rest, "loki/") {
		return ""
	}
	return level
}

func isLoki(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/loki/") || levelInPath(r.URL.Path) != ""
}

// lokiLevel reads the level from the path or from the parameter r.
func lokiLevel(inPath, inForm string) (quorum.Level, error) {
	if inPath != "" && inForm != "" && inPath != inForm {
		return 0, problem.BadInput("r", "differs from the level in the path: give only one of them")
	}
	return quorum.ParseLevel(cmp.Or(inPath, inForm))
}

// readForm returns the parameters of the URL and of the body.
func (rr *requestReader) readForm(w *answer, r *http.Request) (url.Values, error) {
	encoded := r.URL.RawQuery
	if r.ContentLength != 0 {
		if media, _ := mediaType(r.Header); media != typeForm {
			return nil, &problem.MediaTypeError{Header: "Content-Type", Value: r.Header.Get("Content-Type"), Want: typeForm}
		}
		body, err := rr.readWhole(w, r, whole{what: "form", limit: formBytes}, unfolding{free: unfoldFree})
		if err != nil {
			return nil, err
		}
		encoded += "&" + string(body)
	}
	form, err := url.ParseQuery(encoded)
	if err != nil {
		return nil, problem.BadInput("form", "is malformed: "+err.Error())
	}
	return form, nil
}

// noSuchLokiPath names Dunlin's own way for the parts of Loki's API that it lacks.
func noSuchLokiPath(path string) error {
	advice := cmp.Or(describe.Instead(path), "/v1/openapi.yaml lists the routes under "+lokiPath)
	return &problem.NotFoundError{Detail: "Dunlin does not serve " + problem.Quoted(path) + ": " + advice}
}

// lokiProblem is problem.Of with the errors of queries.
func lokiProblem(err error) client.Problem {
	switch {
	case errors.As(err, new(*loki.ParameterError)):
		return problem.Of(asInputError(err))
	case errors.As(err, new(*logql.EventError)):
		return problem.Of(problem.BadInput("query", "has failed: "+err.Error()))
	case errors.As(err, new(*logql.LimitError)):
		return problem.Of(problem.BadInput("query", "has reached a limit: "+err.Error()))
	case errors.Is(err, running.ErrCanceled):
		return problem.New("canceled", http.StatusConflict, err.Error()) // clients would repeat the query after a 5xx
	case errors.Is(err, errQueryTimeout):
		p := problem.New("timeout", http.StatusGatewayTimeout, err.Error())
		p.Title = "The query has timed out"
		return p
	}
	return problem.Of(err)
}

// asInputError translates a *loki.ParameterError, and returns other errors as they are.
func asInputError(err error) error {
	wrong, ok := errors.AsType[*loki.ParameterError](err)
	if !ok {
		return err
	}
	input := problem.BadInput(wrong.Name, wrong.Reason)
	if errors.Is(wrong.Cause, loki.ErrLogQuery) {
		input.Code = client.ReasonLogQuery
	}
	if syntax, ok := errors.AsType[*logql.Error](wrong.Cause); ok {
		input.Line, input.Column = syntax.Line, syntax.Column
	}
	return input
}

// wantsPlainErrors reports whether the client is one of Loki's, which display an error's body as it is.
func wantsPlainErrors(r *http.Request) bool {
	return isLoki(r) && !accepts(r.Header, ingest.MediaType) && !accepts(r.Header, "application/problem+json")
}
