package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"go.uber.org/goleak"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeNode is a Node whose answers are set.
type fakeNode struct {
	unready   []string
	statusErr error
	layout    *Layout
	setErr    error
	set       map[string]schema.Settings
	hurried   []string // tables
	users     *kit.Users
	fakeLayout
}

func (*fakeNode) AcceptLoss(context.Context) error { return nil }

func (n *fakeNode) Unready() []string  { return n.unready }
func (n *fakeNode) LocallyReady() bool { return false }
func (n *fakeNode) HadQuorum() bool    { return false }
func (n *fakeNode) Layout() *Layout    { return n.layout }

func (n *fakeNode) Status() (Status, error) {
	return Status{Cluster: "flock", CatalogVersion: 4, Members: []Member{{ID: "a", Alive: true}}}, n.statusErr
}

func (n *fakeNode) SetTable(_ context.Context, table string, change schema.Settings) error {
	if n.setErr != nil {
		return n.setErr
	}
	n.set[table] = change
	return nil
}

func (n *fakeNode) Repair() Repair {
	return Repair{Enabled: true, Round: 3, Tables: []TableRepair{{Name: "dunlin.events"}}}
}

func (n *fakeNode) Hints() Hints { return Hints{Enabled: true, Targets: []HintTarget{{Node: "b"}}} }

func (n *fakeNode) ReplayHints() error { return n.setErr }

func (n *fakeNode) RepairNow(table string) error {
	n.hurried = append(n.hurried, table)
	return n.setErr
}

// idleParts are the parts of a node whose routes only tests of real nodes look at.
type idleParts struct{}

func (idleParts) PlanTable(context.Context, string, schema.Settings) (p client.TablePlan, _ error) {
	return p, nil
}

func (idleParts) Catalog(context.Context, protocol.CatalogRequest) (*protocol.Catalog, error) {
	return &protocol.Catalog{}, nil
}

func (idleParts) Read(context.Context, *protocol.Request, func(*protocol.Response)) error { return nil }
func (idleParts) Traffic(context.Context) (*traffic.Cluster, error)                       { return &traffic.Cluster{}, nil }
func (idleParts) TrafficHistory(context.Context) (*traffic.Cluster, error) {
	return &traffic.Cluster{}, nil
}

func newServer(t *testing.T, n *fakeNode, guard Guard) *Server {
	t.Helper()
	n.set = map[string]schema.Settings{}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collectors.NewGoCollector())
	n.users = kit.NewUsers(t)
	s, err := New(Env{
		Node: n, Readiness: n, Healing: n, Topology: n, Joining: n, Access: fakeAccess{}, Logins: n.users.Logins, Key: "the-key", Gatherer: registry, Guard: guard,
		Tables: idleParts{}, BackupSource: idleParts{}, Traffic: idleParts{}, Examiner: &fakeExaminer{t: t},
		Undo: fakeUndoer{}, Backups: &fakeBackups{}, Queries: &fakeQueries{}, Synopses: &fakeSynopses{}, Clocks: agreeingClocks{},
		Staleness: idleCluster{kit.Cluster(t, kit.Members(3), 3).View()},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// do sends "METHOD /path" from the node's machine, with a JSON body if there is one.
func do(s *Server, request, body string, headers ...string) *httptest.ResponseRecorder {
	return doFrom(s, "127.0.0.1", request, body, append(headers, withKey)...)
}

// doFrom sends it from an address to 10.0.0.5.
func doFrom(s *Server, from, request, body string, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://127.0.0.1:7483"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	r.RemoteAddr = net.JoinHostPort(from, "40000")
	called := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 5), Port: 7483}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, called)))
	return w
}

func TestHealthAndReadiness(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	if w := do(s, "GET /readyz", ""); w.Code != 200 {
		t.Errorf("ready: %d %s", w.Code, w.Body)
	}
	n.unready = []string{"the catalog is not adopted", "no peer is connected"}
	if w := do(s, "GET /readyz", ""); w.Code != 503 || w.Body.String() != "the catalog is not adopted\nno peer is connected\n" {
		t.Errorf("not ready: %d %q", w.Code, w.Body)
	}
	if w := do(s, "GET /healthz", ""); w.Code != 200 {
		t.Errorf("a node that is not ready is healthy all the same: %d", w.Code)
	}
}

func TestOnlyRoutesWithStreamsRefuseATenant(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	refusing := []string{
		"GET /v1/doctor", "GET /v1/top", "GET /v1/streams/top", "GET /v1/queries", "DELETE /v1/queries/1",
		"GET /v1/stream-retention", "POST /v1/stream-retention", "POST /v1/backup/catalog", "POST /v1/backup/segments",
	}
	for _, rt := range s.restoreRoutes() {
		refusing = append(refusing, rt.pattern)
	}
	for _, request := range refusing {
		if w := do(s, request, "", "X-Scope-OrgID: shop"); w.Code != http.StatusForbidden {
			t.Errorf("%s: %d %s", request, w.Code, w.Body)
		}
	}
	for _, request := range []string{"GET /healthz", "GET /metrics", "GET /v1/status", "GET /v1/layout", "GET /v1/ca", "GET /v1/doctor/safe-to-stop"} {
		if w := do(s, request, "", "X-Scope-OrgID: shop"); w.Code != do(s, request, "").Code {
			t.Errorf("%s: %d %s", request, w.Code, w.Body)
		}
	}
}

func TestStatusAndLayout(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	if w := do(s, "GET /v1/layout", ""); w.Code != 503 || w.Header().Get("Content-Type") != "application/problem+json" {
		t.Errorf("a layout before joining: %d %s", w.Code, w.Body)
	}
	n.layout = &Layout{CatalogVersion: 4, Ranges: 1024, Keyspaces: []KeyspaceLayout{{Keyspace: "dunlin", Balance: 1.01}}}
	for path, want := range map[string]string{
		"/v1/layout": `"keyspaces":[{"keyspace":"dunlin","strategy":"","replication_factor":0,"replica_sets":0,"balance":1.01`,
		"/v1/status": `"catalog_version":4`,
	} {
		w := do(s, "GET "+path, "")
		if w.Code != 200 || w.Header().Get("Content-Type") != "application/json" || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	n.statusErr = errors.New("a store is closed")
	if w := do(s, "GET /v1/status", ""); w.Code != 500 {
		t.Errorf("status that cannot be had: %d", w.Code)
	}
}

func TestSetTable(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	for _, c := range []struct {
		request, body string
		nodeErr       error
		status        int
		field         string
	}{
		{"PUT /v1/tables/dunlin.events", `{"retention":"30d"}`, nil, 200, ""},
		{"PUT /v1/tables/dunlin.kv", `{"retention":"unlimited"}`, nil, 200, ""},
		{"PUT /v1/tables/dunlin.other", `{"sloppy":true,"read_repair":"async"}`, nil, 200, ""},
		{"PUT /v1/tables/dunlin.events", `{"read_repair":"sometimes"}`, nil, 400, "read_repair"},
		{"PUT /v1/tables/dunlin.events", `{"sloppy":"yes"}`, nil, 400, ""},
		{"PUT /v1/tables/dunlin.events", `{}`, nil, 400, "retention"},
		{"PUT /v1/tables/dunlin.events", `{"retention":30}`, nil, 400, ""},
		{"PUT /v1/tables/dunlin.events", `{"retention":"-1d"}`, nil, 400, "retention"},
		{"PUT /v1/tables/dunlin.events", `{"keep":"30d"}`, nil, 400, "keep"},
		{"PUT /v1/tables/dunlin.events", `nonsense`, nil, 400, ""},
		{"PUT /v1/tables/dunlin.no", `{"retention":"30d"}`, &schema.NotFoundError{Table: "dunlin.no"}, 404, "table"},
		{"PUT /v1/tables/dunlin.events", `{"retention":"30d"}`, context.DeadlineExceeded, 503, ""},
		{"PUT /v1/tables/dunlin.events", `{"retention":"1h"}`, errors.New("rows leave by windows of 168h"), 409, ""},
	} {
		n.setErr = c.nodeErr
		w := do(s, c.request, c.body)
		if w.Code != c.status {
			t.Errorf("%s %s: %d %s", c.request, c.body, w.Code, w.Body)
			continue
		}
		var v struct{ Field, Detail string }
		if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || v.Field != c.field || c.status != 200 && v.Detail == "" {
			t.Errorf("%s %s: %s %v", c.request, c.body, w.Body, err)
		}
	}
	events, kv, other := n.set["dunlin.events"], n.set["dunlin.kv"], n.set["dunlin.other"]
	if len(n.set) != 3 || *events.Retention != 30*24*time.Hour || *kv.Retention != 0 || other.Retention != nil ||
		!*other.Sloppy || *other.ReadRepair != schema.RepairAsync || events.Sloppy != nil {
		t.Errorf("set %v", n.set)
	}
	n.setErr = nil
	for _, kind := range []string{"text/plain", "application/x-www-form-urlencoded", ""} {
		if w := do(s, "PUT /v1/tables/dunlin.events", `{"retention":"1w"}`, "Content-Type: "+kind); w.Code != http.StatusUnsupportedMediaType {
			t.Errorf("Content-Type %q: %d", kind, w.Code)
		}
	}
}

func TestParseRetention(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"unlimited": 0, "30d": 720 * time.Hour, "2w": 336 * time.Hour, "36h": 36 * time.Hour, "90m": 90 * time.Minute,
		"1.5d": 36 * time.Hour, "3 d": 72 * time.Hour, "1y": 8760 * time.Hour,
	} {
		if got, err := ParseRetention(text); err != nil || got != want {
			t.Errorf("%q: %s %v", text, got, err)
		}
	}
	for _, text := range []string{"", "0d", "-3d", "1,5d", "d", "30", "forever", "1000000d", "0h", "3M", "6 months"} {
		if got, err := ParseRetention(text); err == nil {
			t.Errorf("%q was read as %s", text, got)
		}
	}
}

func TestMetricsAndProfiles(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	if w := do(s, "GET /metrics", ""); w.Code != 200 || !strings.Contains(w.Body.String(), "go_goroutines") {
		t.Errorf("metrics: %d", w.Code)
	}
	if w := do(s, "GET /debug/pprof/", ""); w.Code != 200 || !strings.Contains(w.Body.String(), "goroutine") {
		t.Errorf("profiles: %d", w.Code)
	}
	if w := do(s, "POST /v1/status", ""); w.Code != http.StatusMethodNotAllowed {
		t.Errorf("POST status: %d", w.Code)
	}
	if _, err := New(Env{}); err == nil {
		t.Error("an empty Env was accepted")
	}
}

func TestRepair(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	for _, c := range []struct {
		request string
		nodeErr error
		status  int
		want    string
	}{
		{"GET /v1/repair", nil, 200, `"round":3`},
		{"POST /v1/repair", nil, 200, `"round":3`},
		{"POST /v1/repair?table=dunlin.kv", nil, 200, "dunlin.events"},
		{"POST /v1/repair?table=dunlin.no", &schema.NotFoundError{Table: "dunlin.no"}, 404, "dunlin.no"},
		{"POST /v1/repair", errors.New("anti-entropy is switched off"), 409, "switched off"},
		{"PUT /v1/repair", nil, 405, ""},
		{"GET /v1/hints", nil, 200, `"node":"b"`},
		{"POST /v1/hints", nil, 200, `"node":"b"`},
		{"POST /v1/hints", errors.New("hints are switched off"), 409, "switched off"},
	} {
		n.setErr = c.nodeErr
		if w := do(s, c.request, ""); w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", c.request, w.Code, w.Body)
		}
	}
	if !slices.Equal(n.hurried, []string{"", "dunlin.kv", "dunlin.no", ""}) {
		t.Errorf("hurried %q", n.hurried)
	}
}
