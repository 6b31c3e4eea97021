package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// The two lists have each route of the port once. A new route needs a majority unless an operator
// or a client cannot do without it in an outage.
var (
	needMajority = []string{
		"GET /v1/layout", "POST /v1/layout/plan", "POST /v1/layout/changes", "GET /v1/layout/change", "DELETE /v1/layout/change",
		"POST /v1/invitations", "DELETE /v1/invitations", "DELETE /v1/recover/loss", "POST /v1/repair/accept-loss",
		"PUT /v1/tables/{table}", "POST /v1/tables/{table}/plan", "GET /v1/stream-retention", "POST /v1/stream-retention",
		"GET /v1/offline-tables", "POST /v1/tables/{table}/undrop", "POST /v1/tables/{table}/merge", "POST /v1/tables/{table}/forget",
		"GET /v1/users", "POST /v1/users", "POST /v1/auth", "POST /v1/ca", "POST /v1/backups",
		"POST /v1/restore/plan", "POST /v1/restore/begin", "POST /v1/restore/finish", "POST /v1/restore/abort",
	}
	needNoMajority = []string{
		"GET /{$}", "GET /healthz", "GET /readyz", "GET /metrics", "GET /v1/hints", "POST /v1/hints", "GET /v1/repair", "POST /v1/repair",
		"GET /debug/pprof/", "GET /debug/pprof/cmdline", "GET /debug/pprof/profile", "GET /debug/pprof/symbol", "GET /debug/pprof/trace",
		"GET /v1/status", "GET /v1/doctor", "GET /v1/doctor/safe-to-stop", "GET /v1/clock", "GET /v1/staleness",
		"GET /v1/top", "GET /v1/streams/top", "GET /v1/traffic", "GET /v1/queries", "DELETE /v1/queries/{id}", "GET /v1/synopses", "POST /v1/synopses",
		"POST /v1/init", "POST /v1/recover", "POST /v1/recover/plan", "POST /v1/clock/confirm", "GET /v1/ca",
		"POST /v1/backup/catalog", "POST /v1/backup/segments", "POST /v1/restore/rows", "POST /v1/restore/erase", "POST /v1/restore/probe", "POST /v1/restore/checksum",
		"GET /v1/session", "POST /v1/logout", "POST /v1/cql", // the console's: a login, its end, and a statement, which decides for itself
	}
)

// fakeCatalog is confirmed by a function.
type fakeCatalog struct {
	doc      *document.Document
	confirm  func() error
	heldBack bool
}

func (c *fakeCatalog) Document() *document.Document      { return c.doc }
func (c *fakeCatalog) Moved() *document.Moved            { return nil }
func (c *fakeCatalog) AwaitsUpgrade() error              { return nil }
func (c *fakeCatalog) HeldBack() bool                    { return c.heldBack }
func (c *fakeCatalog) AwaitNewest(context.Context) error { return c.confirm() }

func withoutMajority() *fakeCatalog {
	return &fakeCatalog{doc: &document.Document{}, confirm: func() error { return &document.NoMajorityError{Voters: 3, Need: 2, Alive: 1} }}
}

// behind is a catalog that lacks a version, whose adoption has an effect.
func behind(effect func()) *fakeCatalog {
	c := &fakeCatalog{doc: &document.Document{}}
	c.confirm = func() error {
		c.doc = &document.Document{}
		effect()
		return nil
	}
	return c
}

func isRefusedAsUnconfirmed(w *httptest.ResponseRecorder) bool {
	var p client.Problem
	return w.Code == http.StatusServiceUnavailable && json.Unmarshal(w.Body.Bytes(), &p) == nil &&
		p.Reason == client.ReasonCatalogUnconfirmed && strings.Contains(p.Detail, "needs 2 of 3 voters, and it reached 1")
}

func TestEveryRouteWithoutAMajority(t *testing.T) {
	served := servedRoutes(t)
	for pattern := range served {
		if slices.Contains(needMajority, pattern) == slices.Contains(needNoMajority, pattern) {
			t.Errorf("decide whether %s needs a majority, and list it once in this file", pattern)
		}
	}
	if listed := len(needMajority) + len(needNoMajority); listed != len(served) {
		t.Errorf("%d routes are listed, and %d are served", listed, len(served))
	}

	s := newServer(t, &fakeNode{}, nil)
	s.env.Catalog = withoutMajority()
	for _, rt := range s.routes() {
		ran := false
		rt.handle = func(http.ResponseWriter, *http.Request) { ran = true }
		s.mux = http.NewServeMux()
		s.mux.Handle(rt.pattern, s.serve(rt))
		w := do(s, strings.NewReplacer("{$}", "", "{table}", "a.b", "{id}", "1").Replace(rt.pattern), "")
		if needs := slices.Contains(needMajority, rt.pattern); ran == needs || isRefusedAsUnconfirmed(w) != needs {
			t.Errorf("%s: its handler has run: %t; the response is %d %s", rt.pattern, ran, w.Code, w.Body)
		}
	}
}

func TestExemptRouteConfirmsItsRefusal(t *testing.T) {
	const request = "POST /v1/repair?table=shop.orders"
	n := &fakeNode{setErr: &schema.NotFoundError{Table: "shop.orders"}}
	s := newServer(t, n, nil)
	s.env.Catalog = withoutMajority()
	if w := do(s, request, ""); !isRefusedAsUnconfirmed(w) {
		t.Errorf("an unknown table without a majority: %d %s", w.Code, w.Body)
	}
	s.env.Catalog = behind(func() { n.setErr = nil })
	if w := do(s, request, ""); w.Code != http.StatusOK {
		t.Errorf("a table that only the newest catalog has: %d %s", w.Code, w.Body)
	}
}

type agreeingClocks struct{}

func (agreeingClocks) ConfirmClock(context.Context, client.ClockConfirmation) (client.ClockPlan, error) {
	return client.ClockPlan{}, nil
}

func TestClockPlanIsNotMadeByAnOutdatedCatalog(t *testing.T) {
	for heldBack, want := range map[bool]int{false: http.StatusOK, true: http.StatusServiceUnavailable} {
		catalog := withoutMajority()
		catalog.heldBack = heldBack
		s := newServer(t, &fakeNode{}, nil)
		s.env.Catalog, s.env.Clocks = catalog, agreeingClocks{}
		if w := do(s, "POST /v1/clock/confirm", `{"dry_run": true}`); w.Code != want {
			t.Errorf("held back: %t; the response is %d %s", heldBack, w.Code, w.Body)
		}
	}
}

func TestNewerCatalogShutsTheCallerOut(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	s.env.Catalog = behind(func() { n.users.Add("alice") })
	if w := doFrom(s, "127.0.0.1", "GET /v1/users", ""); w.Code != http.StatusUnauthorized {
		t.Errorf("a request without a login, after authentication was turned on: %d %s", w.Code, w.Body)
	}
}

func TestLacksMajority(t *testing.T) {
	self, dead := Member{Voter: true, Self: true}, Member{Voter: true}
	silent, responding := Member{Voter: true, Alive: true}, Member{Voter: true, Alive: true, Version: "1"}
	joiner := Member{Alive: true, Version: "1"}
	for name, c := range map[string]struct {
		members      []Member
		asked, lacks bool
	}{
		"no cluster":           {nil, false, false},
		"one node":             {[]Member{self}, false, false},
		"one of two":           {[]Member{self, dead}, false, true},
		"two of three":         {[]Member{self, silent, dead}, false, false},
		"a joiner has no vote": {[]Member{self, joiner, joiner, dead}, true, true},
		"one has responded":    {[]Member{self, responding, silent}, true, false},
		"none has responded":   {[]Member{self, silent, silent}, true, true},
	} {
		if got := lacksMajority(c.members, c.asked); got != c.lacks {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
