package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// classes are the status classes that requests are counted by; none means that
// the connection ended before there was an answer.
var classes = [...]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx"}

// countedAs has the routes that share the label of a similar route, since each label adds two dozen series.
var countedAs = map[string]string{"POST " + pushPath: "POST /v1/ingest", "POST " + lokiLogsPath: "POST " + logsPath}

// metrics are the frontend's counters. What requests count is looked up once.
type metrics struct {
	routes map[string]*routeMetrics
	behind prometheus.Counter
	pauses prometheus.Counter
}

// routeMetrics are one route's.
type routeMetrics struct {
	requests [len(classes)]prometheus.Counter // nil for a class that the route does not have
	duration prometheus.Observer
}

func (m *routeMetrics) observe(status int, d time.Duration) {
	class := status / 100
	if class < 0 || class >= len(classes) || m.requests[class] == nil {
		class = 0
	}
	m.requests[class].Inc()
	m.duration.Observe(d.Seconds())
}

// observe counts a finished request, wherever it has ended.
func (a *API) observe(w *answer, r *http.Request, began time.Time) {
	pattern := w.pattern
	if pattern == "" {
		pattern = a.intendedPattern(r)
	}
	took := time.Since(began)
	a.metrics.routes[pattern].observe(w.status, took)
	w.logRequest(r, took)
	a.recordDroppedRequest(w, r)
}

// intendedPattern finds the route of a request that has reached none, for example because of its
// host name or a doubled slash. The result is empty if no route fits.
func (a *API) intendedPattern(r *http.Request) string {
	clean := path.Clean("/" + r.URL.EscapedPath())
	if level := levelInPath(clean); level != "" {
		clean = strings.TrimPrefix(clean, "/r/"+level)
	}
	// The path stays escaped, so that a name with %2F remains one segment.
	intended := &http.Request{Method: r.Method, URL: &url.URL{Path: clean}}
	if ships(r) { // a shipper with a wrong method gets 503, which its route's alert must see
		intended.Method = http.MethodPost
	}
	_, pattern := a.mux.Handler(intended)
	if a.metrics.routes[pattern] == nil {
		return ""
	}
	return pattern
}

func newMetrics(r prometheus.Registerer, a *API, routes []route) (*metrics, error) {
	set := metric.NewSet(r, "dunlin_httpapi_")
	requests := set.Counters("requests_total", "HTTP requests, by route and status class. The class none means that the client disconnected before the response.", "route", "class")
	duration := metric.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:                            "dunlin_httpapi_request_duration_seconds",
		Help:                            "Time from receiving an HTTP request's header to the end of its response, by route.",
		Buckets:                         []float64{.0002, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10},
		NativeHistogramBucketFactor:     1.1,
		NativeHistogramMaxBucketNumber:  100,
		NativeHistogramMinResetDuration: time.Hour,
	}, []string{"route"}))
	m := &metrics{
		routes: map[string]*routeMetrics{},
		behind: set.Counter("timestamps_behind_total", "HTTP writes whose client timestamp was far behind this node's clock. Existing data with a later timestamp shadows them."),
		pauses: set.Counter("pauses_total", "HTTP writes, other than bulk requests, that had to wait because too many bytes were in flight."),
	}
	metric.Add(set, bounds.Collector("dunlin_httpapi", a.connections, a.requests, a.zstd, a.memory, a.pages, a.searches.admitted, a.searches.running, a.searches.results))
	set.GaugeFunc("requests_in_flight", "HTTP requests in progress.", func() float64 { return float64(a.requests.Load().Used) })
	for _, rt := range append(routes, route{}) {
		name := cmp.Or(countedAs[rt.pattern], rt.pattern)
		if name == "" {
			name = "none"
		}
		isLokis := (rt.need.on == selected || rt.need == anybody) && strings.Contains(name, lokiPath)
		if isLokis || name == readyRoute {
			name = lokiPath + "*" // a label for each would add hundreds of series
		}
		rm := &routeMetrics{duration: duration.WithLabelValues(name)}
		for i, class := range classes {
			// Only the WebSocket of Loki's tail ends with a status of 1xx.
			if class != "1xx" || name == lokiPath+"*" {
				rm.requests[i] = requests.WithLabelValues(name, class)
			}
		}
		m.routes[rt.pattern] = rm
	}
	return m, set.Err()
}
