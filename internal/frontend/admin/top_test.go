package admin

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// Top shows its arguments in its result.
func (n *fakeNode) Top(_ context.Context, table string, by survey.Measure, most int) (client.Top, error) {
	if table == "no.such" {
		return client.Top{}, &schema.NotFoundError{Table: table}
	}
	return client.Top{Partitions: []client.TopPartition{{Table: table, Stream: table + " " + string(by), Count: float64(most)}}}, nil
}

func TestTop(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	for path, want := range map[string]string{
		"/v1/top?by=reads&table=k.t&limit=7": `{"partitions":[{"table":"k.t","stream":"k.t reads","count":7,"bytes":0}]}`,
		"/v1/top?by=writes":                  `"stream":" writes","count":20,`,
		"/v1/top?by=size&table=no.such":      `"status":404`,
		"/v1/top?by=written-bytes":           "by: give writes, reads or size",
		"/v1/top?by=size&limit=1001":         "limit: give a number",

		"/v1/streams/top?by=writes&limit=7": `{"streams":[{"stream":"dunlin.events written-bytes","events":7,`,
		"/v1/streams/top?by=size&table=k.t": `[{"stream":"dunlin.events size","events":20,`,
		"/v1/streams/top":                   "by: give writes or size",
		"/v1/streams/top?by=size&limit=0":   "limit: give a number",
	} {
		if w := do(s, "GET "+path, ""); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

func TestKeysAreShownOnlyToWhoMayReadData(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	s.env.ServesData = func(r *http.Request) bool { return strings.HasPrefix(r.RemoteAddr, "127.") }
	sees := func(from string, headers ...string) bool {
		return doFrom(s, from, "GET /v1/top?by=size", "", headers...).Code == http.StatusOK
	}
	if !sees("127.0.0.1") {
		t.Error("an open cluster hides keys from a caller to whom it serves data")
	}
	if sees("10.0.0.6") || sees("10.0.0.5") {
		t.Error("an open cluster shows keys to a caller to whom it serves no data")
	}
	if !sees("10.0.0.5", withKey) {
		t.Error("the node's key does not show keys")
	}
	n.users.Add("root", "admin keyspace:*")
	if sees("127.0.0.1") {
		t.Error("a protected cluster shows keys without a login")
	}
}
