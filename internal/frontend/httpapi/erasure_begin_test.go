package httpapi

import (
	"context"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

func (keeping) Begin(_ context.Context, s survey.Scope) (survey.Beginning, error) {
	switch string(s.Partition) + string(s.Prefix) {
	case "s/ahead":
		return survey.Beginning{}, &survey.AheadError{NewestWrite: storage.NewestWrite{Timestamp: 4102444800000000, Partition: []byte("s/ahead/7")}}
	case "s/down":
		return survey.Beginning{}, &survey.UnaskedError{Node: kit.Node(2), Err: context.DeadlineExceeded}
	case "s/unfit":
		return survey.Beginning{}, survey.ErrNoClock
	}
	return survey.Beginning{At: 1767323045000000, Complete: true}, nil
}

func TestErasureBegins(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	writer := f.users.Add("ada", "write s*", "write loki/*")
	both := f.users.Add("bob", "write s*", "read s*", "write loki/*", "read loki/*")
	const tenant = "X-Scope-OrgID: a"
	for _, c := range []struct {
		body, login, header string
		status              int
		says                string
	}{
		{body: `{}`, login: writer, status: 200, says: `{"at":1767323045000000,"complete":true}`},
		{body: `{"stream":"s"}`, login: writer, status: 200},
		{body: `{"stream":"t"}`, login: writer, status: 403},
		{body: `{"prefix":"s"}`, login: writer, status: 403},
		{body: `{"stream":"loki/b/x/y"}`, login: both, header: tenant, status: 403},
		{body: `{"prefix":"loki/"}`, login: both, header: tenant, status: 403},
		{body: `{"prefix":"loki/a/"}`, login: both, header: tenant, status: 200},
		{body: `{"stream":"s","prefix":"s"}`, login: both, status: 400},
		{body: `{"stream":""}`, login: both, status: 400},
		{body: `{"prefix":""}`, login: both, status: 400},
		{body: `{"steam":"s"}`, login: both, status: 400},
		{body: `{"stream":"s/ahead"}`, login: writer, status: 409, says: "2100-01-01"},
		{body: `{"prefix":"s/ahead"}`, login: both, status: 409, says: "s/ahead/7"},
		{body: `{"prefix":"s/down"}`, login: both, status: 503},
		{body: `{"stream":"s/unfit"}`, login: both, status: 503},
	} {
		headers := []string{c.login, jsonType}
		if c.header != "" {
			headers = append(headers, c.header)
		}
		if r := f.do(erasureBegin, c.body, headers...); r.StatusCode != c.status || !strings.Contains(string(r.body), c.says) {
			t.Errorf("%s %s: %d %s", c.body, c.header, r.StatusCode, r.body)
		}
	}
}
