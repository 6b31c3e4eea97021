package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"
)

// queryClient is a client of one fake node for each handler.
func queryClient(t *testing.T, timeout time.Duration, handlers ...http.HandlerFunc) *Client {
	t.Helper()
	cfg := Config{Timeout: timeout, PauseMin: time.Millisecond, PauseMax: time.Millisecond}
	for _, h := range handlers {
		node := httptest.NewServer(h)
		t.Cleanup(node.Close)
		cfg.Nodes = append(cfg.Nodes, node.URL)
	}
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// serveNumbers serves the events 0 to 6, at most three a page.
func serveNumbers(w http.ResponseWriter, r *http.Request) {
	from, _ := strconv.Atoi(r.PostFormValue("cursor"))
	limit, _ := strconv.Atoi(r.PostFormValue("limit"))
	to := min(from+min(limit, 3), 7)
	w.Header().Set("Content-Type", ndjsonType)
	if to < 7 {
		w.Header().Set("Dunlin-Next", strconv.Itoa(to))
	}
	for i := from; i < to; i++ {
		fmt.Fprintf(w, `{"stream":"s","data":%d}`+"\n", i)
	}
}

func collectData(ctx context.Context, c *Client, o QueryOptions) (all string, err error) {
	for m, err := range c.Query(ctx, `{stream="s"}`, o) {
		if err != nil {
			return all, err
		}
		all += string(m.Data)
	}
	return all, nil
}

func TestQueryPagesPastFailingNodes(t *testing.T) {
	faults := map[string]http.HandlerFunc{
		"unavailable": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"early 504":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) },
		"silent": func(_ http.ResponseWriter, r *http.Request) {
			_ = r.ParseForm() // the server notices a closed connection only after the body
			<-r.Context().Done()
		},
		"cut off": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", ndjsonType)
			w.Header().Set("Content-Length", "1000")
			fmt.Fprintln(w, `{"data":9}`)
		},
	}
	for name, fault := range faults {
		c := queryClient(t, 100*time.Millisecond, serveNumbers, fault)
		for limit, want := range map[int]string{0: "0123456", 4: "0123"} {
			got, err := collectData(t.Context(), c, QueryOptions{Limit: limit, Timeout: time.Hour})
			if got != want || err != nil {
				t.Errorf("%s, limit %d: %q, %v", name, limit, got, err)
			}
		}
	}
}

// TestQueryOutlastsConfigTimeout: with reports of progress, and behind a proxy that drops them.
func TestQueryOutlastsConfigTimeout(t *testing.T) {
	for _, reports := range []bool{true, false} {
		c := queryClient(t, 50*time.Millisecond, func(w http.ResponseWriter, r *http.Request) {
			for range 20 {
				time.Sleep(10 * time.Millisecond)
				if reports && r.PostFormValue("progress") == "1" {
					w.Header().Set("Dunlin-Examined", "17")
					w.Header().Set("Dunlin-Progress", "0.5")
					w.WriteHeader(http.StatusProcessing)
				}
			}
			serveNumbers(w, r)
		})
		var reported atomic.Bool
		progress := func(p QueryProgress) { reported.Store(p == QueryProgress{Examined: 17, Done: 0.5}) }
		got, err := collectData(t.Context(), c, QueryOptions{Limit: 2, Progress: progress})
		if got != "01" || err != nil || reported.Load() != reports {
			t.Errorf("reports %v: %q, %v, reported %v", reports, got, err, reported.Load())
		}
	}
}

func TestQueryThatTimedOutIsNotRetried(t *testing.T) {
	var requests atomic.Int32
	c := queryClient(t, time.Minute, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		timeout, _ := time.ParseDuration(r.PostFormValue("timeout"))
		time.Sleep(timeout)
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	_, err := collectData(t.Context(), c, QueryOptions{Timeout: 20 * time.Millisecond})
	if p, ok := errors.AsType[*Problem](err); !ok || p.Status != http.StatusGatewayTimeout || requests.Load() != 1 {
		t.Errorf("%v after %d requests", err, requests.Load())
	}
}

func TestErrNoQueries(t *testing.T) {
	for status, want := range map[int]bool{404: true, 501: true, 400: false, 403: false} {
		c := queryClient(t, time.Minute, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		if _, err := collectData(t.Context(), c, QueryOptions{}); err == nil || errors.Is(err, ErrNoQueries) != want {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestQueryMetricReadsEachResultType(t *testing.T) {
	for result, want := range map[string][]string{
		`"matrix","result":[{"metric":{"a":"b"},"values":[[1767225600.123456789,"1.5"],[1767225660,"+Inf"]]}]`: {
			"map[a:b] 00:00:00.123456789 1.5", "map[a:b] 00:01:00 +Inf",
		},
		`"vector","result":[{"metric":{},"value":[1767225600,"NaN"]}]`: {"map[] 00:00:00 NaN"},
		`"scalar","result":[1767225600,"2"]`:                           {"map[] 00:00:00 2"},
		`"vector","result":[]`:                                         nil,
	} {
		c := queryClient(t, time.Minute, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"status":"success","data":{"resultType":%s}}`, result)
		})
		all, err := c.QueryMetric(t.Context(), "q", QueryOptions{})
		var got []string
		for _, s := range all {
			for _, p := range s.Points {
				got = append(got, fmt.Sprint(s.Labels, " ", p.Time.Format("15:04:05.999999999"), " ", p.Value))
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", result, got, err)
		}
		if _, err := collectData(t.Context(), c, QueryOptions{}); err == nil {
			t.Errorf("%s: Query accepts the result of a metric query", result)
		}
	}
}
