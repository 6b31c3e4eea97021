package httpapi

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const (
	erasureSearch = "POST /v1/erasure/search"
	erasureDelete = "POST /v1/erasure/delete"
	erasureBegin  = "POST /v1/erasure/begin"
	erasureCheck  = "POST /v1/erasure/check"

	erasedID = "5bb8c44c-e712-11f1-8080-80809253c8f0"
)

// oneMatch is a cluster with one match, or with an error.
type oneMatch struct {
	err    error
	during func() // a search; may be nil
}

func (m oneMatch) Matches(_ context.Context, s survey.Selection, _ []byte) (survey.MatchPage, error) {
	if m.during != nil {
		m.during()
	}
	return survey.MatchPage{Matches: []survey.Match{{Table: s.Table, Stream: "s", ID: erasedID, Timestamp: 1}}}, m.err
}

func (m oneMatch) MatchesErased(context.Context, survey.DeletedMatches) ([]survey.Waiting, error) {
	return nil, m.err
}

func searchBody(query, more string) string {
	return fmt.Sprintf(`{"query":%q,"began":1767323045000000%s}`, query, more)
}

func checkBody(query string) string { return searchBody(query, `,"at":1767323045000000`) }

func deleteBody(table uint32, stream, id string, timestamp int64) string {
	return fmt.Sprintf(`{"matches":[{"table":%d,"stream":%q,"id":%q,"timestamp":%d}]}`, table, stream, id, timestamp)
}

func (f *front) tourErasure() {
	f.want(f.do(erasureBegin, `{"stream":"s"}`, jsonType), 200)
	f.want(f.do(erasureSearch, searchBody(`{stream="s"}`, ""), jsonType), 200)
	f.want(f.do(erasureDelete, deleteBody(schema.EventsTable, "s", erasedID, 1), jsonType), 200)
	f.want(f.do(erasureFinish, checkBody(`{stream="s"}`), jsonType), 200)
	f.want(f.do(erasureCheck, checkBody(`{stream="s"}`), jsonType), 200)
	f.succeed(erasureList)
}

// checkErasureRoute is TestEveryRouteHasItsRight for routes whose bodies name the streams.
func checkErasureRoute(f *front, pattern string, logins map[string]string) {
	body := map[string]string{
		erasureBegin:  `{"prefix":"s"}`,
		erasureSearch: searchBody(`{stream="s"}`, ""),
		erasureDelete: deleteBody(schema.EventsTable, "s", erasedID, 1),
		erasureCheck:  checkBody(`{stream="s"}`),
		erasureFinish: checkBody(`{stream="s"}`),
	}[pattern]
	for has, login := range logins {
		r := f.do(pattern, body, login, jsonType)
		audited := f.users.Audited()
		right := (r.StatusCode == 401 || r.StatusCode == 403) && len(audited) == 1
		if has == "write s*,read s*" || (pattern == erasureDelete && strings.HasPrefix(has, "write s")) {
			right = r.StatusCode == 200
		}
		if !right {
			f.t.Errorf("%s with %s: %d %.300s %q", pattern, has, r.StatusCode, r.body, audited)
		}
	}
}

// TestErasureKeepsItsSecret: no response, log line or audit line has the text, however a request ends.
func TestErasureKeepsItsSecret(t *testing.T) {
	const (
		valid  = `{stream=~"shop/.*"} |= "hunter2"`
		tenant = "X-Scope-OrgID: a"
	)
	f := start(t, newFakeStore(t), nil)
	login := f.users.Add("ada", "read shop/*", "write shop/*", "read loki/a/*", "write loki/a/*", "write loki/b/*")
	for _, c := range []struct {
		request, body, header string
		err                   error
		status                int
	}{
		{request: erasureSearch, body: searchBody(valid, ""), status: 200},
		{request: erasureCheck, body: checkBody(valid), status: 200},
		{request: erasureSearch, body: searchBody(`{token="hunter2"}`, ""), header: tenant, status: 200},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "shop/hunter2", erasedID, 1), status: 200},

		{request: erasureSearch, body: searchBody(`{stream=~".+"} |= "hunter2"`, ""), status: 403},
		{request: erasureSearch, body: searchBody(`{stream=~"shop/a|hunter2"}`, ""), status: 403},
		{request: erasureCheck, body: checkBody(`{namespace="hunter2"}`), status: 403},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "hunter2", erasedID, 1), status: 403},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "loki/b/hunter2/x", erasedID, 1), header: tenant, status: 403},

		{request: erasureSearch, body: searchBody(`{stream="shop/a"} |= hunter2`, ""), status: 400},
		{request: erasureCheck, body: checkBody(`{stream="shop/a"} |~ "(hunter2"`), status: 400},
		{request: erasureSearch, body: searchBody("count_over_time("+valid+"[1m])", ""), status: 400},
		{request: erasureSearch, body: searchBody(`{hunter2!="hunter2"}`, ""), status: 400},
		{request: erasureCheck, body: checkBody(valid + ` | hunter2!="hunter2"`), status: 400},
		{request: erasureDelete, body: `{"hunter2":[` + strings.Repeat("0,", 2000) + `0]}`, status: 400},
		{request: erasureSearch, body: searchBody(valid, `,"hunter2":1`), status: 400},
		{request: erasureSearch, body: searchBody(valid, `,"from":"hunter2"`), status: 400},
		{request: erasureSearch, body: searchBody(valid, `,"from":"2026-01-02T00:00:00Z","to":"2026-01-01T00:00:00Z"`), status: 400},
		{request: erasureSearch + "?hunter2", body: searchBody(valid, ""), status: 400},
		{request: erasureSearch, body: valid, status: 400},
		{request: erasureCheck, body: searchBody(valid, ""), status: 400},
		{request: erasureCheck, body: fmt.Sprintf(`{"query":%q,"began":1767323045,"at":1767323045}`, valid), status: 400},
		{request: erasureDelete, body: `{"matches":[]}`, status: 400},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "shop/a", "hunter2", 1), status: 400},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "shop/a", erasedID, 0), status: 400},
		{request: erasureDelete, body: deleteBody(schema.EventsTable, "shop/a", erasedID, 1<<62), status: 400},
		{request: erasureDelete, body: deleteBody(schema.KVTable, "shop/hunter2", erasedID, 1), status: 409},

		{request: erasureSearch, body: searchBody(valid, ""), err: &survey.UnsearchedError{Node: kit.Node(2), Err: context.DeadlineExceeded}, status: 503},
		{request: erasureCheck, body: checkBody(valid), err: errors.New("a bug"), status: 500},
	} {
		f.api.erasures.matches = oneMatch{err: c.err, during: func() {
			if listed := fmt.Sprint(f.api.searches.listed.Queries()); strings.Contains(listed, "hunter2") {
				t.Errorf("the running queries are %s", listed)
			}
		}}
		headers := []string{login, jsonType}
		if c.header != "" {
			headers = append(headers, c.header)
		}
		r := f.do(c.request, c.body, headers...)
		traces := fmt.Sprint(r.Header, r.body, f.log, f.users.Audited())
		if r.StatusCode != c.status || strings.Contains(traces, "hunter2") {
			t.Errorf("%s %s: status %d, want %d: %s", c.request, c.body, r.StatusCode, c.status, traces)
		}
	}
}

func TestErasureNamesTheTenantsGrant(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	r := f.do(erasureSearch, searchBody(`{namespace="hunter2"}`, ""), f.users.Add("ada", "read loki/a/*"), jsonType, "X-Scope-OrgID: a")
	if r.StatusCode != 403 || !strings.Contains(r.body, "--write 'loki/a/*'") {
		t.Errorf("status %d: %s", r.StatusCode, r.body)
	}
}

// TestErasureSparesALaterVersion: one stale replica may report a version that the others have replaced.
func TestErasureSparesALaterVersion(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	appended := f.want(f.post("s", `{"data":"redacted"}`), 201)
	id, written := appended["id"].(string), int64(appended["timestamp"].(float64))
	for _, left := range []int64{1, 0} {
		f.want(f.do(erasureDelete, deleteBody(schema.EventsTable, "s", id, written-left), jsonType), 200)
		if events := f.read("streams/s/events"); len(events) != int(left) {
			t.Errorf("a tombstone %d µs before the write leaves %q", left, events)
		}
	}
}

// reported is a cluster whose members report some matches, whatever the query.
type reported struct {
	oneMatch
	matches []survey.Match
}

func (r reported) Matches(context.Context, survey.Selection, []byte) (survey.MatchPage, error) {
	return survey.MatchPage{Matches: r.matches}, nil
}

// A member of release 0.8 finds 001 in \u001b, and knows no search of metadata.
func TestErasureBesideAnOlderMember(t *testing.T) {
	store, catalog := newFakeStore(t), threeNodes(t)
	catalog.Features = schema.FeatureRelease09 - 1
	store.view = catalog.View()
	f := start(t, store, nil)
	appended := f.want(f.post("s", `{"data":"\u001b[31m red"}`), 201)
	match := survey.Match{Table: schema.EventsTable, Stream: "s", ID: appended["id"].(string), Timestamp: int64(appended["timestamp"].(float64))}
	f.api.erasures.matches = reported{matches: []survey.Match{match}}

	f.want(f.do(erasureSearch, searchBody(`{stream="s"} |= "red"`, ""), jsonType), 200)
	if refusal := f.want(f.do(erasureSearch, searchBody(`{stream="s"} |= "001"`, ""), jsonType), 400); refusal["reason"] != "wide_erasure" {
		t.Errorf("the refusal is %v", refusal)
	}
	f.want(f.do(erasureSearch, searchBody(`{app="a"} |= "red"`, `,"metadata":true`), jsonType), 501)
}
