package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const withKey = "Authorization: Bearer the-key"

// refusals is a Guard that says what it is told to.
type refusals struct{ host, page error }

func (r refusals) Host(*http.Request) error { return r.host }
func (r refusals) Page(*http.Request) error { return r.page }

// fakeAccess agrees to everything.
type fakeAccess struct{}

func (fakeAccess) Users() []client.User                                      { return nil }
func (fakeAccess) Authority() (a client.Authority, _ error)                  { return a, nil }
func (fakeAccess) Protect(context.Context) (c client.AccessChanged, _ error) { return c, nil }
func (fakeAccess) ChangeUser(context.Context, client.UserChange) (c client.AccessChanged, _ error) {
	return c, nil
}
func (fakeAccess) RotateAuthority(context.Context, time.Duration) (a client.Authority, _ error) {
	return a, nil
}

// TestEveryRouteHasItsAudience. A new route fails here until it is listed.
func TestEveryRouteHasItsAudience(t *testing.T) {
	listed := [][]string{
		anybody:  {"GET /{$}", "GET /healthz", "GET /readyz"},
		monitors: {"GET /metrics"},
		onlookers: {"GET /v1/status", "GET /v1/layout", "GET /v1/layout/change", "GET /v1/streams/top", "GET /v1/hints", "GET /v1/stream-retention", "GET /v1/repair", "GET /v1/users", "GET /v1/ca",
			"GET /v1/doctor", "GET /v1/clock", "GET /v1/staleness", "GET /v1/traffic", "GET /v1/queries", "GET /v1/synopses", "GET /v1/doctor/safe-to-stop", "GET /v1/offline-tables"},
		administrators: {
			"POST /v1/layout/plan", "POST /v1/layout/changes", "DELETE /v1/layout/change", "POST /v1/invitations", "PUT /v1/tables/{table}",
			"POST /v1/tables/{table}/plan", "POST /v1/clock/confirm", "DELETE /v1/invitations", "DELETE /v1/recover/loss", "DELETE /v1/queries/{id}", "POST /v1/hints", "POST /v1/synopses", "POST /v1/stream-retention", "POST /v1/repair", "POST /v1/repair/accept-loss", "POST /v1/users", "POST /v1/auth", "POST /v1/ca",
			"POST /v1/backups", "GET /v1/top",
			"POST /v1/restore/plan", "POST /v1/restore/begin", "POST /v1/restore/rows", "POST /v1/restore/erase", "POST /v1/restore/probe",
			"POST /v1/restore/checksum", "POST /v1/restore/finish", "POST /v1/restore/abort",
			"POST /v1/backup/catalog", "POST /v1/backup/segments",
			"POST /v1/tables/{table}/undrop", "POST /v1/tables/{table}/merge", "POST /v1/tables/{table}/forget",
		},
		keyHolders: {
			"POST /v1/init", "POST /v1/recover", "POST /v1/recover/plan", "GET /debug/pprof/", "GET /debug/pprof/cmdline", "GET /debug/pprof/profile", "GET /debug/pprof/symbol", "GET /debug/pprof/trace",
		},
	}
	server := func(guard Guard) *Server { return newServer(t, &fakeNode{layout: &Layout{}}, guard) }
	n, no := &fakeNode{layout: &Layout{}}, errors.New("no")
	open, protected := server(nil), newServer(t, n, nil)
	root, writer := n.users.Add("root", "admin keyspace:*"), n.users.Add("writer", "read keyspace:*", "write keyspace:*")
	monitor := n.users.Add("prometheus", "monitor keyspace:*")
	public := *protected
	public.env.PublicMetrics = true
	public.mux = http.NewServeMux()
	for _, rt := range public.routes() {
		public.mux.Handle(rt.pattern, public.serve(rt))
	}
	for name, c := range map[string]struct {
		*Server
		from, header string
		is           audience
	}{
		"another account":           {open, "127.0.0.1", "", onlookers},
		"another machine":           {open, "10.0.0.6", "", onlookers},
		"an empty key":              {open, "127.0.0.1", "Authorization: Bearer ", onlookers},
		"no login":                  {protected, "127.0.0.1", "", anybody},
		"a wrong secret":            {protected, "127.0.0.1", kit.Basic("root", "the-key"), anybody},
		"a wrong key":               {protected, "127.0.0.1", withKey + "s", anybody},
		"no administrator":          {protected, "127.0.0.1", writer, anybody},
		"a monitor":                 {protected, "127.0.0.1", monitor, monitors},
		"a monitor without TLS":     {protected, "10.0.0.6", monitor, anybody},
		"public metrics":            {&public, "10.0.0.6", "", monitors},
		"an administrator":          {protected, "::1", root, administrators},
		"the same without TLS":      {protected, "10.0.0.6", root, anybody},
		"the key":                   {protected, "::ffff:10.0.0.5", withKey, keyHolders},
		"the key without TLS":       {protected, "10.0.0.6", withKey, anybody},
		"another name of this node": {server(refusals{host: no}), "127.0.0.1", withKey, monitors},
		"a page of another site":    {server(refusals{page: no}), "127.0.0.1", withKey, 0},
	} {
		for _, rt := range c.routes() {
			who := slices.IndexFunc(listed, func(all []string) bool { return slices.Contains(all, rt.pattern) })
			if who < 0 {
				t.Fatalf("whom is %s for?", rt.pattern)
			}
			w := doFrom(c.Server, c.from, strings.TrimSuffix(rt.pattern, "{$}")+"?seconds=1", "{}", c.header)
			if refused := slices.Contains([]int{401, 403, 503}, w.Code); refused != (int(c.is) < who) {
				t.Errorf("%s, %s: %d %.200s", rt.pattern, name, w.Code, w.Body)
			}
		}
	}
	if w := doFrom(open, "10.0.0.6", "GET /v1/../debug/pprof/heap", ""); w.Code == 200 {
		t.Errorf("a way around: %s", w.Body)
	}
}

func TestChangesAreAudited(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	root := n.users.Add("root", "admin keyspace:*")
	for _, c := range [][3]string{
		{"POST /v1/users", `{"kind":"limit","name":"ali","write_rate":5000000}`, `did="user limit" on="ali --write-rate 5MB" ok=true`},
		{"POST /v1/users", `{"kind":"limit","name":"ali"}`, `did="user limit" on="ali --write-rate unlimited" ok=true`},
		{"POST /v1/users", `{"kind":"add","name":"ali","password":"sesame","grants":[{"right":"read","on":"a/*"}]}`, `did="user add" on="ali --read 'a/*'" ok=true`},
		{"PUT /v1/tables/dunlin.events", `{"sloppy":true}`, `did="table set" on="dunlin.events {\"sloppy\":true}" ok=true`},
		{"POST /v1/layout/changes", `{"kind":"remove","node":"a"}`, `did="layout change"`},
		{"DELETE /v1/layout/change", ``, `did="layout abort"`},
		{"POST /v1/auth", `[`, `did="POST /v1/auth" on="" ok=false`},
		{"POST /v1/ca", `{}`, `did="ca rotate" on="{\"seconds\":604800}"`},
	} {
		doFrom(s, "127.0.0.1", c[0], c[1], root)
		if lines := n.users.Audited(); len(lines) != 1 || !strings.HasPrefix(lines[0], "who=root from=127.0.0.1:40000 "+c[2]) {
			t.Errorf("%s: %q", c[0], lines)
		}
	}
}

func TestPagesOfOtherSitesAreAudited(t *testing.T) {
	n := &fakeNode{}
	doFrom(newServer(t, n, refusals{page: errors.New("another site")}), "127.0.0.1", "POST /v1/users", "{}", withKey)
	if lines := n.users.Audited(); len(lines) != 1 || !strings.Contains(lines[0], "another site") {
		t.Errorf("%q", lines)
	}
}

// TestABodyAfterItsUserWasDropped: else an administrator could keep a request open, for later.
func TestABodyAfterItsUserWasDropped(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	_, login, _ := strings.Cut(n.users.Add("root", "admin keyspace:*"), ": ")
	body, send := io.Pipe()
	go func() {
		_, _ = io.WriteString(send, `{"kind":"add","name":"again"}`)
		n.users.Change(access.Change{Kind: access.DropUser, Name: "root"})
		send.Close()
	}()
	w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/v1/users", body)
	r.RemoteAddr, r.Header = "127.0.0.1:1", http.Header{"Authorization": {login}, "Content-Type": {"application/json"}}
	if s.ServeHTTP(w, r); w.Code != 401 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
