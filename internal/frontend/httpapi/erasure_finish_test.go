package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/erasures"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

const (
	erasureFinish = "POST /v1/erasure/finish"
	erasureList   = "GET /v1/erasures"
)

// fakeFinisher lists what is submitted as running. A check finds its erasure ended.
type fakeFinisher struct {
	front   *front
	records []erasures.Record
}

func (f *fakeFinisher) Submit(_ context.Context, s erasures.Subject) (erasures.Record, error) {
	f.records = append(f.records, erasures.Record{Subject: s})
	return erasures.Record{Subject: s}, nil
}

func (f *fakeFinisher) SubmitQuery(ctx context.Context, q *erasures.Query) (erasures.Record, bool, error) {
	r, err := f.Submit(ctx, q.Subject())
	return r, true, err
}

func (f *fakeFinisher) CheckQuery(ctx context.Context, q *erasures.Query) ([]survey.Waiting, error) {
	return f.front.api.erasures.matches.MatchesErased(ctx, q.DeletedMatches)
}

func (*fakeFinisher) Find(context.Context, erasures.Subject) (erasures.Record, bool, error) {
	return erasures.Record{Ended: 1}, true, nil
}

func (f *fakeFinisher) List(context.Context, hlc.Timestamp) ([]erasures.Record, error) {
	return f.records, nil
}

func TestErasuresAreListedByRightAndTenant(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	root, reader := f.users.Add("root", "write *", "read *"), f.users.Add("reader", "read *")
	ada, writer := f.users.Add("ada", "write a*", "read a*"), f.users.Add("writer", "write a*")
	const at = `"at":1773468046000000}`
	for _, c := range []struct {
		login, body, tenant string
		status              int
	}{
		{root, `{"stream":"loki/x/1",` + at, "", 200},
		{writer, `{"stream":"a1",` + at, "", 200},
		{ada, `{"prefix":"a2",` + at, "", 200},
		{ada, checkBody(`{stream="a3"}`), "", 200},
		{root, checkBody(`{stream="b"}`), "x", 200},
		{writer, `{"prefix":"a",` + at, "", 403},
		{ada, `{"stream":"b",` + at, "", 403},
		{ada, checkBody(`{stream="b"}`), "", 403},
		{root, `{"stream":"loki/x/1",` + at, "y", 403},
		{root, `{"stream":"b","at":1773468046}`, "", 400},
		{root, `{"stream":"b","query":"{stream=\"b\"}",` + at, "", 400},
	} {
		f.want(f.do(erasureFinish, c.body, c.login, jsonType, "X-Scope-OrgID: "+c.tenant), c.status)
	}
	f.want(f.do(erasureList, "", reader), 403)
	for _, c := range []struct{ login, tenant, want string }{
		{root, "", "loki/x/1 a1 a2 ada root"},
		{root, "x", "loki/x/1 a1 a2 root"},
		{root, "y", "a1 a2"},
		{ada, "", "a1 a2 ada"},
		{writer, "", "a1"},
	} {
		var list struct{ Erasures []shownErasure }
		if err := json.Unmarshal(fmt.Append(nil, f.do(erasureList, "", c.login, "X-Scope-OrgID: "+c.tenant).body), &list); err != nil {
			t.Fatal(err)
		}
		var shown []string
		for _, e := range list.Erasures {
			shown = append(shown, e.Stream+e.Prefix+e.User)
		}
		if got := strings.Join(shown, " "); got != c.want {
			t.Errorf("the tenant %q is shown %q, want %q", c.tenant, got, c.want)
		}
	}
}
