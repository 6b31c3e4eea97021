package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/query/running"
)

// fakeQueries has one query, whose id is a1.
type fakeQueries struct {
	missing  []running.Missing
	canceled int
}

func (f *fakeQueries) Queries(context.Context) (running.List, error) {
	return running.List{Queries: []running.Query{{ID: "a1", User: "team"}}, Missing: f.missing}, nil
}

func (f *fakeQueries) CancelQuery(ctx context.Context, id string) (running.List, error) {
	if id != "a1" {
		return running.List{Missing: f.missing}, nil
	}
	f.canceled++
	return f.Queries(ctx)
}

func TestQueryRoutes(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	root, team := n.users.Add("root", "admin keyspace:*"), n.users.Add("team", "read *")
	silent := []running.Missing{{Node: "0123456789", Reason: "it is not reachable"}}
	for _, c := range []struct {
		login, request   string
		missing          []running.Missing
		status, canceled int
		says             string
	}{
		{root, "GET /v1/queries", silent, http.StatusOK, 0, "it is not reachable"},
		{team, "GET /v1/queries", nil, http.StatusForbidden, 0, "team"},
		{team, "DELETE /v1/queries/a1", nil, http.StatusForbidden, 0, "team"},
		{root, "DELETE /v1/queries/a1", silent, http.StatusOK, 1, `"user":"team"`},
		{root, "DELETE /v1/queries/b2", nil, http.StatusNotFound, 0, "may have ended"},
		{root, "DELETE /v1/queries/b2", silent, http.StatusServiceUnavailable, 0, "may run on node 01234567"},
	} {
		queries := &fakeQueries{missing: c.missing}
		s.env.Queries = queries
		method, path, _ := strings.Cut(c.request, " ")
		r := httptest.NewRequest(method, "http://localhost"+path, nil)
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Authorization", strings.TrimPrefix(c.login, "Authorization: "))
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.says) || queries.canceled != c.canceled {
			t.Errorf("%s: status %d, %d canceled: %s", c.request, w.Code, queries.canceled, w.Body)
		}
	}
}
