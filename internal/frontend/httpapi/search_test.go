package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/process/conc"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// scriptedEngine runs a function in place of each query. Its pages are cut short after one event.
type scriptedEngine func(context.Context, engine.Options) error

func (run scriptedEngine) Logs(ctx context.Context, q *engine.LogsRequest) (*engine.Page, error) {
	return &engine.Page{Events: make([]engine.Event, 1), Next: &engine.Position{}}, run(ctx, q.Options)
}

func (run scriptedEngine) Metric(ctx context.Context, _ *logql.Query, _ logql.Grid, o engine.Options) ([]logql.Series, error) {
	return nil, run(ctx, o)
}

func taking(d time.Duration) scriptedEngine {
	return func(ctx context.Context, _ engine.Options) error { return conc.Sleep(ctx, d) }
}

// inVirtualTime runs a test with an API that has no server.
func inVirtualTime(t *testing.T, queries scriptedEngine, test func(*testing.T, *front)) {
	store := newFakeStore(t)
	synctest.Test(t, func(t *testing.T) {
		f := newAPI(t, store, nil)
		f.api.queries.engine = queries
		test(t, f)
		if used := f.api.searches.admitted.Load().Used + f.api.memory.Load().Used + f.api.searches.results.Load().Used; used != 0 {
			t.Errorf("%d permits or bytes are still held", used)
		}
		if listed := f.api.searches.listed.Queries(); len(listed) > 0 {
			t.Errorf("still listed: %+v", listed)
		}
	})
}

// startQueries sends equal queries. The function that it returns counts their statuses.
func (f *front) startQueries(ctx context.Context, n int, login string) (wait func() map[int]int) {
	statuses := make(chan int, n)
	for range n {
		go func() {
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+lokiPath+"query?query=vector(1)", nil)
			r.RemoteAddr = "127.0.0.1:1"
			r.Header.Set("Authorization", strings.TrimPrefix(login, "Authorization: "))
			w := httptest.NewRecorder()
			f.api.ServeHTTP(w, r)
			statuses <- w.Code
		}()
		synctest.Wait()
	}
	return func() map[int]int {
		counts := map[int]int{}
		for range n {
			counts[<-statuses]++
		}
		return counts
	}
}

func (f *front) wantMetric(want float64, name string, label ...string) {
	f.t.Helper()
	if got := f.metric(name, label...); got != want {
		f.t.Errorf("%s%v is %v, want %v", name, label, got, want)
	}
}

func TestPanelsWaitForTheirTurn(t *testing.T) {
	inVirtualTime(t, taking(2*time.Second), func(t *testing.T, f *front) {
		grafana, other := f.users.Add("grafana", "read *"), f.users.Add("other", "read *")
		panels := f.startQueries(t.Context(), 20, grafana)
		f.wantMetric(7, "dunlin_query_running")
		single := f.startQueries(t.Context(), 1, other)
		f.wantMetric(8, "dunlin_query_running")
		if a, b := panels(), single(); a[200] != 20 || b[200] != 1 {
			t.Errorf("statuses %v and %v", a, b)
		}
	})
}

func TestEndlessQueriesAreLimited(t *testing.T) {
	inVirtualTime(t, taking(time.Hour), func(t *testing.T, f *front) {
		wait := f.startQueries(t.Context(), maxAdmittedQueries+2, "")
		f.wantMetric(2, "dunlin_query_requests_total", "refused")
		f.wantMetric(2, "dunlin_httpapi_bound_refused_total", admittedQueries)
		if got := wait(); got[504] != 8 || got[429] != maxAdmittedQueries-6 {
			t.Errorf("statuses %v", got)
		}
		f.wantMetric(8, "dunlin_query_requests_total", "timeout")
	})
}

// The query ends before the first periodic check of its rights.
func TestQueryLosesItsRight(t *testing.T) {
	inVirtualTime(t, taking(rightsCheckInterval/2), func(t *testing.T, f *front) {
		wait := f.startQueries(t.Context(), 1, f.users.Add("team", "read a", "read b*"))
		f.users.Change(access.Change{Kind: access.RevokeGrants, Name: "team", Grants: kit.Grants(t, "read b*")})
		if got := wait(); got[403] != 1 {
			t.Errorf("statuses %v", got)
		}
	})
}

func TestQueriesLeaveMemoryToWrites(t *testing.T) {
	for _, bytes := range []int{5 << 20, 100 << 20} {
		hungry := func(ctx context.Context, o engine.Options) error {
			if err := o.Hold(bytes); err != nil {
				return err
			}
			return conc.Sleep(ctx, 10*time.Second)
		}
		inVirtualTime(t, hungry, func(t *testing.T, f *front) {
			wait := f.startQueries(t.Context(), 8, "")
			if used := f.api.memory.Load().Used + f.api.pages.Load().Used; used > 0 {
				t.Errorf("queries hold %d bytes of the memory of other requests", used)
			}
			if used, size := f.api.searches.results.Load().Used, f.api.cfg.MemoryBytes; used < size/4 || used > max(size, int64(bytes)) {
				t.Errorf("queries of %d bytes hold %d of %d", bytes, used, size)
			}
			if got := wait(); got[200] == 0 || got[429] == 0 {
				t.Errorf("statuses %v", got)
			}
		})
	}
}

// startScripted serves an API with an engine.
func startScripted(t *testing.T, queries scriptedEngine) (*front, *client.Client) {
	f := newAPI(t, newFakeStore(t), nil)
	f.api.queries.engine = queries
	server := httptest.NewServer(f.api)
	t.Cleanup(server.Close)
	f.url, f.client = server.URL, server.Client()
	c, err := client.New(client.Config{Nodes: []string{f.url}, HTTP: f.client, Attempts: 1})
	if err != nil {
		t.Fatal(err)
	}
	return f, c
}

// TestQueryEndsEarly waits for the first report of progress. Then the client leaves, or the node stops.
func TestQueryEndsEarly(t *testing.T) {
	for _, want := range []error{context.Canceled, coordinator.ErrStopping} {
		ended := make(chan error, 1)
		f, c := startScripted(t, func(ctx context.Context, _ engine.Options) error {
			<-ctx.Done()
			ended <- context.Cause(ctx)
			return ctx.Err()
		})
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		end := leave
		if want == coordinator.ErrStopping {
			end = f.api.searches.stop
		}
		_, err := c.QueryMetric(ctx, "vector(1)", client.QueryOptions{Progress: func(client.QueryProgress) { end() }})
		if cause := <-ended; err == nil || cause != want || ctx.Err() == nil && want == context.Canceled {
			t.Errorf("the client has %v and the query %v, want %v", err, cause, want)
		}
	}
}

func TestShortPageIsRefusedInLokisFormat(t *testing.T) {
	f, _ := startScripted(t, taking(0))
	const request = "GET " + lokiPath + `query_range?query={stream="s"}&limit=`
	f.want(f.do(request+"1", ""), 200)
	f.want(f.do(request+"2", ""), 400)
	f.want(f.do(request+"2", "", "Accept: application/x-ndjson"), 200)
}
