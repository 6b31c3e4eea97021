package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestEveryRouteHasItsRight tries each with all grants: just those will do that include the
// least one. A new route fails here until it is listed.
func TestEveryRouteHasItsRight(t *testing.T) {
	const kv = " table:dunlin.kv"
	listed := map[string]struct{ least, query string }{
		"GET /{$}": {}, "GET /v1/openapi.yaml": {}, "HEAD /v1/events": {}, "HEAD /v1/ingest": {},
		"POST /v1/events": {"append s", ""}, "POST /v1/ingest": {"append s", "stream=other&stream_field=stream"}, "POST /v1/logs": {"append s", ""},
		"GET /v1/events": {"read s*", "prefix=s&wait=1ms"}, "GET /v1/streams": {"read s*", "prefix=s"},
	}
	list := func(pattern, least, query string) { listed[pattern] = struct{ least, query string }{least, query} }
	list("POST "+pushPath, "append loki/default/s/*", "")
	list("POST "+lokiLogsPath, "append loki/default/s/*", "")
	list("GET "+lokiPath+"tail", "read s", `query={stream="s"}`)
	list(scrapeRoute, "read s", `name=n&query=rate({stream="s"}[1m])`)
	list("GET /v1/keys", "read"+kv, "bucket=s")
	list("GET /v1/prefix/streams", "write s*,read s*", "prefix=s")
	list("GET /v1/prefix/erased", "write s*,read s*", "prefix=s&at=1")
	list("OPTIONS /v1/events", "append s", "stream=s")
	for at, query := range map[string]string{"/v1/kv/{bucket}/{key}": "", "/v1/kv": "bucket=s&key=s"} {
		list("GET "+at, "read"+kv, query)
		list("PUT "+at, "write"+kv, query)
		list("DELETE "+at, "write"+kv, query)
	}
	for at, query := range map[string]string{"/v1/streams/{stream}": "", "/v1/stream": "stream=s"} {
		list("POST "+at+"/events", "append s", query)
		list("OPTIONS "+at+"/events", "append s", query)
		list("GET "+at+"/events", "read s", query)
		list("GET "+at+"/events/{id}", "read s", query)
		list("GET "+at+"/tail", "read s", query+"&wait=1ms")
		list("GET "+at+"/erased", "write s", query+"&at=1")
		list("DELETE "+at+"/events/{id}", "write s", query)
		list("DELETE "+at, "write s", query)
	}
	for _, pattern := range []string{readyRoute, "GET " + lokiPath + "drilldown-limits", "GET " + lokiPath + "status/buildinfo"} {
		list(pattern, "", "")
	}
	for _, at := range []string{
		"query", "query_range", "labels", "label", "label/{name}/values", "series", "detected_fields", "detected_field/{name}/values",
		"detected_labels", "index/stats", "index/volume", "index/volume_range",
	} {
		query := `query={stream="s"}`
		if at == "query" {
			query = `query=rate({stream="s"}[1m])`
		}
		list("GET "+lokiPath+at, "read s", query)
		list("POST "+lokiPath+at, "read s", query)
	}
	f := start(t, newFakeStore(t), nil)
	logins := map[string]string{"no login": "Accept: */*", "a wrong secret": kit.Basic("u0", "")}
	for i, grant := range []string{"read s", "read s*", "append s", "write s", "read other*", "write other*", "read" + kv, "append" + kv, "write" + kv} {
		logins[grant] = f.users.Add(fmt.Sprint("u", i), grant)
	}
	for i, grants := range []string{"write s*", "write s*,read s*"} {
		logins[grants] = f.users.Add(fmt.Sprint("p", i), strings.Split(grants, ",")...)
	}
	logins["append loki/default/s/*"] = f.users.Add("pusher", "append loki/default/s/*")
	wider := map[string]string{"read s": "read s*", "append s": "write s"}
	fill := strings.NewReplacer("{$}", "", "{stream}", "s", "{bucket}", "s", "{key}", "s", "{id}", "5bb8c44c-e712-11f1-8080-80809253c8f0").Replace
	for _, rt := range f.api.routes() {
		if rt.need.on == someGroup {
			checkGroupRoute(f, rt.pattern, logins)
			continue
		}
		if strings.Contains(rt.pattern, "/erasure/") {
			checkErasureRoute(f, rt.pattern, logins)
			continue
		}
		if rt.pattern == erasureList {
			continue // see TestErasuresAreListedByRightAndTenant
		}
		if rt.pattern == readManyRoute {
			continue // see TestEachReadHasItsOwnRightsAndStatus
		}
		if rt.pattern == writeManyRoute {
			continue // see TestEachWriteHasItsOwnRights
		}
		want, ok := listed[rt.pattern]
		if !ok {
			t.Fatalf("which right does %s need?", rt.pattern)
		}
		body, media, refusals := `{"stream":"s","data":1}`, ingest.MediaType, []int{401, 403}
		switch rt.pattern {
		case "POST " + pushPath:
			body = `{"streams":[{"stream":{"job":"s"},"values":[["1767323045000000000","line"]]}]}`
			media, refusals = typeJSON, []int{503}
		case "POST " + lokiLogsPath:
			body = `{"resourceLogs":[{"resource":{"attributes":{"k8s.namespace.name":"s"}},"scopeLogs":[{"logRecords":[{}]}]}]}`
			media, refusals = typeJSON, []int{503}
		case "POST /v1/logs":
			body = `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"s"}}]},"scopeLogs":[{"logRecords":[{}]}]}]}`
			fallthrough
		case "POST /v1/ingest":
			media, refusals = typeJSON, []int{503}
		}
		if rt.need.on == selected {
			media = typeForm
		}
		if !readsBody(rt.pattern) {
			body = ""
		}
		lines := 0 // in the audit log, of a request that is allowed
		if rt.pattern == "DELETE /v1/streams/{stream}" || rt.pattern == "DELETE /v1/stream" {
			lines = 1
		}
		for has, login := range logins {
			if strings.HasPrefix(has, "write s*") && !strings.Contains(rt.pattern, "/prefix/") {
				continue
			}
			r := f.do(fill(rt.pattern)+"?"+want.query, body, login, "Content-Type: "+media)
			audited := f.users.Audited()
			right := (r.StatusCode < 300 || r.StatusCode == 404 || r.StatusCode == http.StatusUpgradeRequired) && len(audited) == lines
			anyStream := rt.pattern == "OPTIONS /v1/events" && (has == "write other*" || strings.Contains(has, "loki/")) // the handshake names none
			if want.least != "" && has != want.least && has != wider[want.least] && !anyStream {
				right = slices.Contains(refusals, r.StatusCode) && strings.Contains(r.body, "dunlin user ") && len(audited) == 1
			}
			if !right {
				t.Errorf("%s with %s: %d %.300s %q", rt.pattern, has, r.StatusCode, r.body, audited)
			}
		}
	}
	appender := logins["append s"]
	f.want(f.do("POST /v1/streams/s/events", `{"data":1}`, appender, "Content-Type: "+typeJSON, "Dunlin-Timestamp: 1"), 403)
	f.want(f.do("POST /v1/ingest?stream=payroll", "no event", appender), 503) // nor is it kept in that name
	if program, browser := f.do("GET /v1/streams", ""), f.do("GET /v1/streams", "", "Sec-Fetch-Site: none"); program.Header.Get("WWW-Authenticate") == "" || browser.Header.Get("WWW-Authenticate") != "" {
		t.Errorf("a program hears %v, a browser %v", program.Header, browser.Header)
	}
}

// checkGroupRoute wants only readers of streams to reach the handler, which has no store here.
// TestGroupCommands in e2e checks the rights on a stored group.
func checkGroupRoute(f *front, pattern string, logins map[string]string) {
	for has, login := range logins {
		r := f.do(strings.ReplaceAll(pattern, "{group}", "g"), "", login)
		audited := f.users.Audited()
		right := (r.StatusCode == 401 || r.StatusCode == 403) && len(audited) == 1
		if strings.Contains(has, "read") && !strings.Contains(has, "table:") {
			right = r.StatusCode == http.StatusNotImplemented
		}
		if !right {
			f.t.Errorf("%s with %s: %d %.300s %q", pattern, has, r.StatusCode, r.body, audited)
		}
	}
}

// FuzzParameter: the name that is checked is the one that is served.
func FuzzParameter(f *testing.F) {
	for _, query := range []string{"stream=a+b%2F", "%73tream=a", "w=stream=a&stream=b", "stream=a&stream=b", "w=1;stream=a", "stream", "&&stream==a"} {
		f.Add(query)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		if q, err := parseQuery(raw, "stream", "w"); err == nil && q["stream"] != parameter(raw, "stream") {
			t.Errorf("%q is served, and %q checked", q["stream"], parameter(raw, "stream"))
		}
	})
}

// begin sends a request, and returns once its answer begins.
func (f *front) begin(request, login string, body io.Reader) *http.Response {
	f.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, _ := http.NewRequestWithContext(f.t.Context(), method, f.url+path, body)
	r.Header = http.Header{"Authorization": {strings.TrimPrefix(login, "Authorization: ")}, "Content-Type": {ingest.MediaType}, "Accept": {ingest.MediaType}}
	resp, err := f.client.Do(r)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { resp.Body.Close() })
	return resp
}

// TestOpenRequestsLoseTheirRights: when their user is dropped, and when an open cluster is protected.
func TestOpenRequestsLoseTheirRights(t *testing.T) {
	for _, user := range []string{"tugs", ""} {
		f, login := start(t, newFakeStore(t), func(c *Config) { c.Tail.Marks = 50 * time.Millisecond }), ""
		if user != "" {
			login = f.users.Add(user, "append s", "read s")
		}
		rest, send := io.Pipe()
		answers := bufio.NewReader(f.begin("POST /v1/streams/s/events?ack=each", login, io.MultiReader(strings.NewReader("{\"data\":\"before\"}\n"), rest)).Body)
		if line, _ := answers.ReadString('\n'); !strings.Contains(line, `"ok"`) {
			t.Fatal(line)
		}
		tail := f.begin("GET /v1/streams/s/tail", login, nil)
		root := f.users.Add("root", "admin keyspace:*")
		if user != "" {
			f.users.Change(access.Change{Kind: access.DropUser, Name: user})
		}
		_, _ = io.WriteString(send, "{\"data\":\"after\"}\n")
		send.Close()
		line, _ := answers.ReadString('\n')
		if stored := f.do("GET /v1/streams/s/events", "", root).body; !strings.Contains(line, "no-login") || strings.Contains(stored, "after") {
			t.Errorf("%s; stored: %s", line, stored)
		}
		if _, err := io.ReadAll(tail.Body); tail.StatusCode != 200 || err == nil {
			t.Errorf("the follower: %d, %v", tail.StatusCode, err)
		}
	}
}

// TestUsersShareABound, though they come from one address, and the first never gives anything back.
func TestUsersShareABound(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Tail.Readers = 4 })
	var got []int
	greedy, other := f.users.Add("greedy", "read *"), f.users.Add("other", "read *")
	for _, login := range []string{greedy, greedy, greedy, greedy, other, other, other} {
		got = append(got, f.begin("GET /v1/events", login, nil).StatusCode)
	}
	if !slices.Equal(got, []int{200, 200, 200, 200, 200, 200, 429}) {
		t.Error(got)
	}
}

// TestUnreadRefusalsHavePlaces: a stranger who reads no answers of HTTP/2 keeps no more of them
// than there are places.
func TestUnreadRefusalsHavePlaces(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Requests = 4 })
	f.users.Add("tugs")
	deaf := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 1}}
	deaf.Protocols.SetUnencryptedHTTP2(true)
	f.client.Transport = deaf
	for range 6 {
		f.begin("GET /v1/streams", "", nil)
	}
	if load := f.api.requests.Load(); load.Used != 4 || load.Ended+load.Refused != 2 {
		t.Errorf("%+v", load)
	}
}

func TestPagesOfOtherSitesAreAudited(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.do("PUT /v1/kv/b/k", "v", "Origin: https://evil.example")
	if lines := f.users.Audited(); len(lines) != 1 || !strings.Contains(lines[0], "evil.example") {
		t.Errorf("%q", lines)
	}
}

// BenchmarkProtected sends single events to an open and a protected cluster in turns, without
// sockets and replicas. It tells the median of what the second takes more.
func BenchmarkProtected(b *testing.B) {
	open, protected := newAPIOn(b, newNullStore(b), newFakeStore(b), nil), newAPIOn(b, newNullStore(b), newFakeStore(b), nil)
	_, login, _ := strings.Cut(protected.users.Add("tugs", "append harbour/*", "append weather/*"), ": ")
	conn := protected.api.Server().ConnContext(b.Context(), nil)
	send := func(f *front) time.Duration {
		r, _ := http.NewRequestWithContext(conn, "POST", "http://localhost/v1/stream/events?stream=harbour%2Ftugs", strings.NewReader(`{"data":1}`))
		r.RemoteAddr, r.Header = "127.0.0.1:1", http.Header{"Content-Type": {typeJSON}, "Authorization": {login}}
		w, began := &nullAnswer{header: http.Header{}}, time.Now()
		if f.api.ServeHTTP(w, r); w.status != 201 {
			b.Fatal(w.status)
		}
		return time.Since(began)
	}
	var more []time.Duration
	for b.Loop() {
		more = append(more, (send(protected)-send(open)-send(open)+send(protected))/2)
	}
	slices.Sort(more)
	b.ReportMetric(float64(more[len(more)/2]), "more-ns/event")
}
