package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// fixedPage is a cluster whose search returns one page.
type fixedPage struct {
	oneMatch
	page survey.MatchPage
}

func (p fixedPage) Matches(context.Context, survey.Selection, []byte) (survey.MatchPage, error) {
	return p.page, nil
}

func TestErasureRefusesWideQueries(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, query := range []string{`{namespace!="prod"}`, `{stream="s"} |= ""`, `{stream="s"} | json | user=""`, `{stream="s"} | user!="ada"`} {
		for request, body := range map[string]string{erasureSearch: searchBody(query, ""), erasureCheck: checkBody(query)} {
			if got := f.want(f.do(request, body, jsonType), 400); got["reason"] != client.ReasonWideErasure || got["column"] == nil {
				t.Errorf("%s with %s: %v", request, query, got)
			}
		}
	}
	f.api.erasures.matches = fixedPage{page: survey.MatchPage{Matches: []survey.Match{{}, {Failure: logql.DoubtNoParser}}}}
	if got := f.want(f.do(erasureSearch, searchBody(`{app="a"} | user!="ada"`, ""), jsonType), 400); got["reason"] != client.ReasonWideErasure {
		t.Errorf("with a member's doubt: %v", got)
	}
}

func TestErasureExplainsAnEmptyResult(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.post("users", `{"data":{"hunter2_id":"42"}}`), 201)
	f.storePushed("", "cart", `{"hunter2":"ada"}`, time.Time{})
	for _, c := range []struct {
		query string
		page  survey.MatchPage
		says  string // empty: no warning
	}{
		{query: `{stream="users"} | hunter2_id="42"`, says: "no json stage"},
		{query: `{stream="users"} | json | hunter2id="42"`, says: "A similar label"},
		{query: `{stream="hunter2"} |= "42"`, says: "The selector itself matches no event"},
		{query: `{app="cart"} | hunter2="ada"`, says: "put | json before"},
		{query: `{hunter2="cart"}`, says: "No pushed stream"},
		{query: `{stream="users"} |= "hunter3"`},
		{query: `{stream="hunter2"}`, page: survey.MatchPage{Found: true}},
		{query: `{stream="hunter2"}`, page: survey.MatchPage{Next: []byte("more")}},
		{query: `{stream="users"} | json | hunter2id!="42"`, page: survey.MatchPage{Found: true}, says: "A similar label"},
	} {
		f.api.erasures.matches = fixedPage{page: c.page}
		r := f.do(erasureSearch, searchBody(c.query, ""), jsonType)
		var page erasurePage
		if err := json.Unmarshal([]byte(r.body), &page); err != nil || r.StatusCode != 200 || (len(page.Warnings) == 0) != (c.says == "") {
			t.Errorf("%s: status %d: %s", c.query, r.StatusCode, r.body)
		}
		for _, w := range page.Warnings {
			if !strings.Contains(w.Text, c.says) || !strings.Contains(w.Redacted, c.says) || strings.Contains(w.Redacted, "hunter2") {
				t.Errorf("%s: %+v, want %q", c.query, w, c.says)
			}
		}
	}
	if traces := fmt.Sprint(f.log, f.users.Audited()); strings.Contains(traces, "hunter2") {
		t.Errorf("the logs have the query: %s", traces)
	}
	f.wantSearchMemoryFreed()
}

func (f *front) wantSearchMemoryFreed() {
	f.t.Helper()
	for deadline := time.Now().Add(time.Minute); f.api.searches.results.Load().Used != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatal("the samples still hold memory")
		}
	}
}

func TestErasureCountsMatchesBeforeItDecodesThem(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	body := `{"matches":[` + strings.Repeat("{},", 340_000) + `{}]}`
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r := f.do(erasureDelete, body, jsonType)
	runtime.ReadMemStats(&after)
	if r.StatusCode != 400 || !strings.Contains(r.body, "more than 1000") {
		t.Errorf("status %d: %s", r.StatusCode, r.body)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 40<<20 { // the decoded matches take about 150 MiB
		t.Errorf("the request has allocated %d MiB", allocated>>20)
	}
	match := fmt.Sprintf(`{"table":%d,"undo":false,"stream":"s","id":%q,"timestamp":1,"error":"","line":""}`, schema.EventsTable, erasedID)
	f.want(f.do(erasureDelete, `{"matches":[`+strings.Repeat(match+",", erasureDeletesMax-1)+match+`]}`, jsonType), 200)
}

func TestErasureAuditSaysWhatItDeleted(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	login := f.users.Add("ada", "write *")
	first, last := time.Date(2026, 1, 1, 8, 0, 0, 0, time.UTC), time.Date(2026, 1, 2, 1, 0, 0, 0, time.UTC)
	match := func(stream string, at time.Time) client.StoredMatch {
		return client.StoredMatch{Table: schema.EventsTable, Stream: stream, ID: event.FirstID(at).String(), Timestamp: 1}
	}
	const pushed = `loki/shop/hunter2/{namespace="hunter2"}`
	body, _ := json.Marshal(map[string]any{"matches": []client.StoredMatch{match(pushed, last), match(pushed, last), match(pushed, first), match("hunter2", last)}})
	f.want(f.do(erasureDelete, string(body), login, jsonType), 200)
	want := fmt.Sprintf("3 events in 2 streams, from %s to %s, tenant shop", client.FormatTime(first), client.FormatTime(last))
	if audited := fmt.Sprint(f.users.Audited()); !strings.Contains(audited, want) || strings.Contains(audited, "hunter2") {
		t.Errorf("the audit log has %s, want %s", audited, want)
	}
}
