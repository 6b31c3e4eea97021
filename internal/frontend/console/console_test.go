package console

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

const (
	local  = "127.0.0.1:40000"
	remote = "10.0.0.6:40000"
	query  = `{"statement":"SELECT 1"}`
)

// fixture is a console whose data API and executor only record that they were reached.
type fixture struct {
	*Console
	users   *kit.Users
	reached bool
	request *wire.Request
	caller  string
	result  wire.Result
	failure *wire.Error
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{users: kit.NewUsers(t)}
	f.Console = New(Env{
		Data: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { f.reached = true }),
		Execute: func(_ context.Context, caller login.Caller, r *wire.Request, _ usage.Permits) (wire.Result, []string, *wire.Error) {
			f.reached, f.request, f.caller = true, r, caller.Name
			return f.result, nil, f.failure
		},
		Guard: httpapi.NewGuard(nil), Logins: f.users.Logins,
		Cluster: func() (string, access.Users) {
			return "harbour", access.Users{{Name: "ali", Grants: kit.Grants(t, "read a/*")}, {Name: "bo", Grants: kit.Grants(t, "read b/*")}}
		},
	})
	f.Open()
	return f
}

func newRequest(from, request string, body io.Reader, headers ...string) *http.Request {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://127.0.0.1:7483"+path, body)
	r.RemoteAddr = from
	r.Header.Set("Content-Type", "application/json")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if name == "Host" {
			r.Host = value
		} else if name != "" {
			r.Header.Set(name, value)
		}
	}
	called := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 5), Port: 7483}
	return r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, called))
}

func (f *fixture) serve(r *http.Request) *httptest.ResponseRecorder {
	f.reached = false
	w := httptest.NewRecorder()
	f.Handler(r).ServeHTTP(w, r)
	return w
}

func (f *fixture) do(from, request, body string, headers ...string) *httptest.ResponseRecorder {
	return f.serve(newRequest(from, request, strings.NewReader(body), headers...))
}

func TestAllOfTheDataAPIIsMounted(t *testing.T) {
	spec, err := os.ReadFile("../httpapi/openapi.yaml")
	paths := regexp.MustCompile(`(?m)^  (/v1/.*):$`).FindAllSubmatch(spec, -1)
	if err != nil || len(paths) < 10 {
		t.Fatalf("%d paths, %v", len(paths), err)
	}
	f := newFixture(t)
	for _, path := range paths {
		if f.Handler(newRequest(local, "GET "+string(path[1]), nil)) == nil {
			t.Errorf("%s is not in dataResources", path[1])
		}
	}
	for _, request := range []string{"GET /", "GET /metrics", "GET /v1/status", "GET /v1/streams/top", "GET /v1/other", "GET /r/one/v1/status"} {
		if f.Handler(newRequest(local, request, nil)) != nil {
			t.Errorf("%s is the admin API's", request)
		}
	}
}

func TestAnOpenClusterServesDataOnlyToItsOwnMachine(t *testing.T) {
	for _, c := range []struct {
		from, header     string
		remoteData, want bool
	}{
		{from: local, want: true},
		{from: "[::1]:1", want: true},
		{from: "10.0.0.5:1", want: true},
		{from: remote},
		{from: local, header: "X-Forwarded-For: 10.0.0.6"},
		{from: local, header: "Sec-Fetch-Dest: script"},
		{from: remote, remoteData: true, want: true},
	} {
		f := newFixture(t)
		f.env.RemoteData = c.remoteData
		for _, request := range []string{
			"GET /v1/kv/a/b", "DELETE /v1/streams/top", "POST /v1/cql", "POST /loki/api/v1/query_range", "GET /r/one/loki/api/v1/labels",
		} {
			w := f.do(c.from, request, query, c.header)
			if audited := len(f.users.Audited()) > 0; f.reached != c.want || audited == c.want {
				t.Errorf("%s, %+v: reached %v, audited %v: %s", request, c, f.reached, audited, w.Body)
			}
		}
	}
}

func TestDataCanBeTurnedOff(t *testing.T) {
	f := newFixture(t)
	f.env.NoData = true
	f.env.RemoteData = true
	check := func(login string) {
		t.Helper()
		for _, resource := range append([]string{"cql"}, dataResources...) {
			if w := f.do(local, "POST /v1/"+resource, query, login); w.Code != 403 || f.reached || !strings.Contains(w.Body.String(), "console.data is off") {
				t.Errorf("%s: %d %s", resource, w.Code, w.Body)
			}
		}
		if w := f.do(local, "GET /loki/api/v1/query_range", "", login); w.Code != 403 || f.reached {
			t.Errorf("a query: %d %s", w.Code, w.Body)
		}
		if w := f.do(local, "GET /v1/session", "", login); !strings.Contains(w.Body.String(), `"data_refused":"console.data is off`) {
			t.Errorf("the page is not told: %d %s", w.Code, w.Body)
		}
	}
	check("")
	check(f.users.Add("ali", "read a/*"))
}

func TestSessionIgnoresATenant(t *testing.T) {
	if w := newFixture(t).do(local, "GET /v1/session", "", "X-Scope-OrgID: shop"); w.Code != 200 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestCQLChecksOriginAndLogin(t *testing.T) {
	f := newFixture(t)
	ali := f.users.Add("ali", "read a/*")
	for _, c := range []struct {
		from    string
		headers []string
		want    int
	}{
		{local, []string{ali}, 200},
		{local, nil, 401},
		{local, []string{kit.Basic("ali", "wrong")}, 401},
		{remote, []string{ali}, 403}, // without TLS
		{local, []string{ali, "Sec-Fetch-Site: cross-site"}, 403},
		{local, []string{ali, "Origin: http://other.example"}, 403},
		{local, []string{ali, "X-Scope-OrgID: shop"}, 403},
		{local, []string{ali, "Host: other.example"}, 503},
		{local, []string{ali, "Content-Type: text/plain"}, 415},
	} {
		w := f.do(c.from, "POST /v1/cql", query, c.headers...)
		if w.Code != c.want || f.reached != (c.want == 200) || f.caller != "ali" {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}

func TestCQLWaitsForAPermit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		others := bounds.NewLease("")
		f.Statements.Try(others, maxStatements)
		began := time.Now()
		if w := f.do(local, "POST /v1/cql", query); w.Code != 429 || f.reached || time.Since(began) != permitTimeout {
			t.Errorf("without a permit: %d after %s: %s", w.Code, time.Since(began), w.Body)
		}
		time.AfterFunc(permitTimeout/2, others.Close)
		if w := f.do(local, "POST /v1/cql", query); w.Code != 200 {
			t.Errorf("with a permit that became free: %d: %s", w.Code, w.Body)
		}
		if load := f.Statements.Load(); load.Used != 0 || load.Refused != 1 {
			t.Errorf("the metrics show %+v", load)
		}
	})
}

func TestCQLAfterItsUserWasDropped(t *testing.T) {
	f := newFixture(t)
	ali := f.users.Add("ali", "read a/*")
	body, send := io.Pipe()
	go func() {
		_, _ = io.WriteString(send, query)
		f.users.Change(access.Change{Kind: access.DropUser, Name: "ali"})
		send.Close()
	}()
	if w := f.serve(newRequest(local, "POST /v1/cql", body, ali)); w.Code != 401 || f.reached {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestSessionTellsUsersOnlyOfThemselves(t *testing.T) {
	f := newFixture(t)
	check := func(from, header string, status int, want string) {
		t.Helper()
		if w := f.do(from, "GET /v1/session", "", header); w.Code != status || !strings.Contains(w.Body.String(), want) {
			t.Errorf("got %d %s, want %d %s", w.Code, w.Body, status, want)
		}
	}
	check(local, "", 200, `{"protected":false,"cluster":"harbour"}`)
	check(remote, "", 200, `"data_refused":"authentication is off`)
	check(local, "Host: other.example", 503, "other.example")
	ali := f.users.Add("ali", "read a/*")
	check(local, "", 200, `{"protected":true}`)
	check(remote, "", 403, "needs TLS")
	check(local, kit.Basic("ali", "wrong"), 401, "wrong user name or password")
	check(local, ali, 200, `"user":"ali","grants":[{"right":"read","on":"a/*"}]}`)
}

func TestBadCQLRequests(t *testing.T) {
	f := newFixture(t)
	for body, want := range map[string]string{
		`SELECT 1`:                              "give a JSON object",
		`{"query":"SELECT 1"}`:                  `unknown field \"query\"`,
		`{"statement":" "}`:                     "statement is missing",
		`{"statement":"x","page_size":1001}`:    "give 1 to 1000",
		`{"statement":"x","consistency":"few"}`: "give one, two",
		`{"statement":"x","cursor":"?"}`:        "cannot be read",
		"{\"statement\":\"caf\xe9\"}":           "not UTF-8",
		query + query:                           "one statement in each request",
		strings.Repeat(" ", maxRequestBytes+1):  "use the CQL port",
	} {
		if w := f.do(local, "POST /v1/cql", body); f.reached || w.Code/100 != 4 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%.50s: %d %s", body, w.Code, w.Body)
		}
	}
}

func TestCQLResults(t *testing.T) {
	f := newFixture(t)
	list := types.ListOf(types.Text)
	f.result = &wire.Rows{
		Columns:     []wire.Column{{Name: "n", Type: types.Bigint}, {Name: "s", Type: types.Text}, {Name: "l", Type: list}},
		Values:      [][]byte{types.FromInt64(types.Bigint, 1<<53+1), {}, list.Join([][]byte{[]byte("it's")}), nil, nil, nil},
		PagingState: []byte("at"),
	}
	w := f.do(local, "POST /v1/cql", `{"statement":"x","consistency":"Local_One","cursor":"YXQ="}`)
	if want := `"rows":[["9007199254740993","","['it''s']"],[null,null,null]],"next":"YXQ="`; !strings.Contains(w.Body.String(), want) {
		t.Errorf("got %s, want %s", w.Body, want)
	}
	if r := f.request; r.Consistency != wire.LocalOne || string(r.PagingState) != "at" || r.PageSize != defaultPageSize {
		t.Errorf("%+v", r)
	}

	f.result = &wire.Rows{Columns: []wire.Column{{Type: types.Blob}}, Values: [][]byte{make([]byte, maxResultBytes)}}
	if w := f.do(local, "POST /v1/cql", query); w.Code != 400 {
		t.Errorf("a row over the limit: %d", w.Code)
	}

	f.failure = wire.Errorf(wire.CodeUnauthorized, "no")
	var p problem
	if err := json.NewDecoder(f.do(local, "POST /v1/cql", query).Body).Decode(&p); err != nil || p.Status != 403 || p.Code != "unauthorized" {
		t.Errorf("%+v, %v", p, err)
	}
}

// TestFullLastPageHasNoCursor, although the executor gives one.
func TestFullLastPageHasNoCursor(t *testing.T) {
	for total, want := range map[int]string{2: `"next":null`, 3: `"next":"Ag=="`} {
		f := newFixture(t)
		f.env.Execute = func(_ context.Context, _ login.Caller, r *wire.Request, _ usage.Permits) (wire.Result, []string, *wire.Error) {
			given := 0
			if r.PagingState != nil {
				given = int(r.PagingState[0])
			}
			n := min(r.PageSize, total-given)
			page := &wire.Rows{Columns: []wire.Column{{Type: types.Blob}}, Values: make([][]byte, n)}
			if n == r.PageSize {
				page.PagingState = []byte{byte(given + n)}
			}
			return page, nil, nil
		}
		if w := f.do(local, "POST /v1/cql", `{"statement":"x","page_size":2}`); !strings.Contains(w.Body.String(), want) {
			t.Errorf("of %d rows: %s, want %s", total, w.Body, want)
		}
	}
}

func TestLargeRowsMakeShorterPages(t *testing.T) {
	f := newFixture(t)
	value := make([]byte, maxResultBytes/7) // twice as long in hex, so three fit
	f.env.Execute = func(_ context.Context, _ login.Caller, r *wire.Request, _ usage.Permits) (wire.Result, []string, *wire.Error) {
		rows := min(r.PageSize, 7)
		return &wire.Rows{Columns: []wire.Column{{Type: types.Blob}}, Values: slices.Repeat([][]byte{value}, rows), PagingState: []byte{byte(rows)}}, nil, nil
	}
	w := f.do(local, "POST /v1/cql", query)
	var page cqlResponse
	if err := json.NewDecoder(w.Body).Decode(&page); err != nil || len(page.Rows) != 3 || !bytes.Equal(page.Next, []byte{3}) {
		t.Errorf("status %d, %d rows, the cursor after row %v: %v", w.Code, len(page.Rows), page.Next, err)
	}

	// The fixture's own executor ignores the page size.
	f = newFixture(t)
	f.result = &wire.Rows{Columns: []wire.Column{{Type: types.Blob}}, Values: slices.Repeat([][]byte{value}, 7)}
	if w := f.do(local, "POST /v1/cql", query); w.Code != 400 {
		t.Errorf("a result that cannot be paged: %d", w.Code)
	}
}

func TestDataIsServedOnlyWhileOpen(t *testing.T) {
	entered := make(chan struct{})
	f := newFixture(t)
	f.Console = New(f.env)
	f.env.Data = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(entered)
		<-r.Context().Done() // as a tail does
	})
	if w := f.do(local, "GET /v1/events", ""); w.Code != 503 {
		t.Errorf("before: %d", w.Code)
	}
	run := f.Open()
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		<-entered
		stop()
		_ = run(ctx)
	}()
	f.do(local, "GET /v1/events", "")
	if w := f.do(local, "GET /v1/events", ""); w.Code != 503 {
		t.Errorf("after: %d", w.Code)
	}
}

func TestThePageOpensFromALinkOnAnotherSite(t *testing.T) {
	f := newFixture(t)
	w := f.do(remote, "GET /", "", "Accept: text/html", "Sec-Fetch-Site: cross-site")
	if w.Code != 200 || w.Header().Get("Content-Security-Policy") != contentPolicy {
		t.Errorf("%d %v", w.Code, w.Header())
	}
	if w := f.do(remote, "GET /", "", "Accept: text/html", "If-None-Match: "+w.Header().Get("ETag")); w.Code != 304 {
		t.Errorf("a second time: %d", w.Code)
	}
	if w := f.do(remote, "GET /console/../static.go", ""); w.Code != 404 {
		t.Errorf("another file: %d", w.Code)
	}
}

func TestTheFilesAreCompressedAndSmall(t *testing.T) {
	f := newFixture(t)
	files, _ := fs.ReadDir(static, "static")
	var total int
	for _, file := range files {
		plain := f.do(local, "GET /console/"+file.Name(), "", "Accept-Encoding: br, gzip; q=0")
		if plain.Code != 200 || plain.Header().Get("Content-Type") == "" || plain.Header().Get("Content-Encoding") != "" {
			t.Errorf("%s: %d %v", file.Name(), plain.Code, plain.Header())
		}
		w := f.do(local, "GET /console/"+file.Name(), "", "Accept-Encoding: br, gzip")
		total += w.Body.Len()
		z, err := gzip.NewReader(w.Body)
		if err != nil || w.Header().Get("Content-Encoding") != "gzip" || w.Header().Get("ETag") == plain.Header().Get("ETag") {
			t.Fatalf("%s: %v %v", file.Name(), err, w.Header())
		}
		if content, err := io.ReadAll(z); err != nil || !bytes.Equal(content, plain.Body.Bytes()) {
			t.Errorf("%s differs when it is compressed: %v", file.Name(), err)
		}
	}
	if total > 150_000 {
		t.Errorf("the console has %d bytes compressed", total)
	}
}
