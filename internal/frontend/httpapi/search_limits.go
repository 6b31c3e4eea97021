package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
	"github.com/dunlindb/dunlin/internal/query/running"
)

// A dashboard sends the queries of all its panels at once, and does not retry them. So many more
// queries may wait than run.
const (
	maxRunningQueries  = 8
	maxAdmittedQueries = 128
	queryPatience      = 15 * time.Second

	runningQueries  = "running queries"
	admittedQueries = "running and waiting queries"
)

// searchLimiter shares the node's queries among users, and counts them.
type searchLimiter struct {
	// Both are strict, so no user gets the last permit: a query cannot be evicted, and may run for an hour.
	admitted, running *bounds.Bound
	// results is apart from the memory of other requests, which must not wait for a long query.
	results *bounds.Bound

	listed   *running.Registry
	stopping context.Context // ends all queries
	stop     context.CancelFunc

	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newSearchLimiter(registerer prometheus.Registerer, memoryBytes int64, listed *running.Registry) (*searchLimiter, error) {
	set := metric.NewSet(registerer, "dunlin_query_")
	l := &searchLimiter{
		listed:   cmp.Or(listed, new(running.Registry)),
		admitted: bounds.NewStrict(admittedQueries, maxAdmittedQueries),
		running:  bounds.NewStrict(runningQueries, maxRunningQueries),
		results:  bounds.New("bytes of query results", memoryBytes, memoryPatience),
		requests: set.Counters("requests_total",
			"Query requests, by outcome: ok, invalid (also forbidden, or over a limit), refused (the node is busy), timeout, canceled or failed.", "outcome"),
		duration: metric.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "dunlin_query_duration_seconds",
			Help:    "Time until a query request has its result, with the wait for a permit, by kind: logs, metric or labels.",
			Buckets: []float64{.01, .03, .1, .3, 1, 3, 10, 30, 300},
		}, []string{"kind"})),
	}
	set.GaugeFunc("running", "Queries that this node is coordinating.", func() float64 { return float64(l.running.Load().Used) })
	for _, outcome := range []string{"ok", "invalid", "refused", "timeout", "canceled", "failed"} {
		l.requests.WithLabelValues(outcome)
	}
	l.stopping, l.stop = context.WithCancel(context.Background())
	return l, set.Err()
}

// admit takes a place in the queue, which the request keeps to its end.
func (l *searchLimiter) admit(ctx context.Context, h *bounds.Holder) error {
	return l.admitted.TakeBy(ctx, h, 1, time.Now()) // unlike Try, this counts a refusal
}

// acquire waits for a permit to run.
func (l *searchLimiter) acquire(ctx context.Context, h *bounds.Holder) error {
	ctx, cancel := context.WithTimeoutCause(ctx, queryPatience, &bounds.FullError{What: runningQueries, Size: maxRunningQueries})
	defer cancel()
	return l.running.Take(ctx, h, 1)
}

func outcomeOf(err error, clientGone bool) string {
	if err == nil {
		return "ok"
	}
	switch p := lokiProblem(err); {
	case clientGone, p.Type == problem.TypePrefix+"canceled":
		return "canceled"
	case p.Status == http.StatusTooManyRequests:
		return "refused"
	case p.Status == http.StatusGatewayTimeout:
		return "timeout"
	case p.Status < http.StatusInternalServerError:
		return "invalid"
	}
	return "failed"
}

// hold takes further memory, until the client has read the response. As with a huge body, one
// result at a time may exceed the limit.
func (s *search) hold(ctx context.Context, more int) error {
	return s.handler.searches.results.Take(ctx, s.w.holder, int64(more))
}
