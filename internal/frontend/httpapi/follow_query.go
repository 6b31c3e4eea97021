package httpapi

import (
	"cmp"
	"net"
	"net/http"
	"net/url"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// followedQuery reads the log query of a tail, and the streams that the caller may read.
func (a *API) followedQuery(w *answer, r *http.Request, form url.Values) (*tail.Query, error) {
	parsed, err := loki.Parse(loki.Range, form, w.tenant.Name(), a.env.Physical())
	if err != nil {
		return nil, asInputError(err)
	}
	if parsed.Metric != nil {
		return nil, problem.BadInput("query", `is a metric query, which cannot be followed: give a log query, such as {stream=~"shop/.*"} |= "timeout"`)
	}
	readable, err := w.readable(parsed.Programs)
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return &tail.Query{Search: parsed, Readable: readable, Party: cmp.Or(w.caller.Name, host), Spent: w.caller.Usage().RecordQuery}, nil
}
