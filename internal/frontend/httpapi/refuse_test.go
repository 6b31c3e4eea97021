package httpapi

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const jsonType = "Content-Type: application/json"

func TestRefusals(t *testing.T) {
	store := newFakeStore(t)
	floor, err := store.view.Table(schema.EventsTable).Shape.WindowAt(time.Unix(1e9, 0))
	if err != nil {
		t.Fatal(err)
	}
	store.view = threeNodes(t).Raise(schema.EventsTable, floor).View()
	f := start(t, store, nil)
	now := event.FirstID(time.Now()).String()
	future := time.Now().Add(2 * time.Hour).UnixMilli()
	big := strings.Repeat("x", 1<<20)
	name := strings.Repeat("n", 1025)
	for _, c := range []struct {
		request, body string
		headers       []string
		status        int
		field         string // or the kind of problem
	}{
		// events
		{"POST /v1/streams/s/events", ``, []string{jsonType}, 400, ""},
		{"POST /v1/streams/s/events", `[1]`, []string{jsonType}, 400, ""},
		{"POST /v1/streams/s/events", `{}`, []string{jsonType}, 400, "data"},
		{"POST /v1/streams/s/events", `{"data":1,"colour":2}`, []string{jsonType}, 400, "colour"},
		{"POST /v1/streams/s/events", `{"data":1,"data":2}`, []string{jsonType}, 400, "data"},
		{"POST /v1/streams/s/events", `{"data":1,"type":7}`, []string{jsonType}, 400, "type"},
		{"POST /v1/streams/s/events", `{"data":1,"time":"yesterday"}`, []string{jsonType}, 400, "time"},
		{"POST /v1/streams/s/events", `{"data":1,"time":-5}`, []string{jsonType}, 400, "time"},
		{"POST /v1/streams/s/events", `{"data":1,"time":"2300-01-01T00:00:00Z"}`, []string{jsonType}, 400, "time"},
		{"POST /v1/streams/s/events", fmt.Sprintf(`{"data":1,"time":%d}`, future), []string{jsonType}, 400, "time"},
		{"POST /v1/streams/s/events", `{"data":1,"time":1000}`, []string{jsonType}, 400, "time"}, // below the floor
		{"POST /v1/streams/s/events", `{"data":1,"id":"nonsense"}`, []string{jsonType}, 400, "id"},
		{"POST /v1/streams/s/events", `{"data":1,"id":"7d444840-9dc0-4112-8000-0123456789ab"}`, []string{jsonType}, 400, "id"},
		{"POST /v1/streams/s/events", `{"data":1,"id":"` + now + `","time":1700000000000}`, []string{jsonType}, 400, "time"},
		{"POST /v1/streams/s/events", `{"data":1,"key":"k"}`, []string{jsonType}, 400, "key"},
		{"POST /v1/streams/s/events", `{"data":1,"key":"","time":1700000000000}`, []string{jsonType}, 400, "key"},
		{"POST /v1/streams/s/events", `{"data":1,"key":"k","time":1700000000000,"id":"` + now + `"}`, []string{jsonType}, 400, "key"},
		{"POST /v1/streams/s/events", `{"data":1,"stream":"other"}`, []string{jsonType}, 400, "stream"},
		{"POST /v1/streams/s/events", `{"data":"` + big + `"}`, []string{jsonType}, 413, "event"},
		{"POST /v1/streams/s/events", `{"data":1,"time":1700000000000,"key":"` + name + `"}`, []string{jsonType}, 413, "key"},
		{"POST /v1/streams/" + name + "/events", `{"data":1}`, []string{jsonType}, 413, "stream"},
		{"POST /v1/streams/%ff/events", `{"data":1}`, []string{jsonType}, 400, "stream"},
		{"POST /v1/stream/events", `{"data":1}`, []string{jsonType}, 400, "stream"},
		{"POST /v1/stream/events?stream=", `{"data":1}`, []string{jsonType}, 400, "stream"},
		{"POST /v1/streams//events", `{"data":1}`, []string{jsonType}, 404, "not-found"},
		{"DELETE /v1/streams//events", ``, nil, 404, "not-found"},
		{"DELETE /v1/streams/..", ``, nil, 404, "not-found"},
		// media types
		{"POST /v1/streams/s/events", `{"data":1}`, nil, 415, "Content-Type"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{"Content-Type: text/plain"}, 415, "Content-Type"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{"Content-Type: application/json; boundary=x"}, 415, "Content-Type"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{"Content-Type: application/x-www-form-urlencoded"}, 415, "Content-Type"},
		{"POST /v1/events", `{"data":1}`, []string{jsonType}, 415, "Content-Type"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Content-Encoding: br"}, 415, "Content-Encoding"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Content-Encoding: gzip"}, 415, "Content-Encoding"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Content-Encoding: zstd"}, 415, "Content-Encoding"},
		// parameters and headers
		{"POST /v1/streams/s/events?w=5", `{"data":1}`, []string{jsonType}, 400, "w"},
		{"POST /v1/streams/s/events?w=most", `{"data":1}`, []string{jsonType}, 400, "w"},
		{"POST /v1/streams/s/events?w=local_serial", `{"data":1}`, []string{jsonType}, 400, "w"},
		{"POST /v1/streams/s/events?sloppy=1", `{"data":1}`, []string{jsonType}, 400, "sloppy"},
		{"GET /v1/streams/s/events?r=any", ``, nil, 400, "r"},
		{"POST /v1/streams/s/events?w=1&w=2", `{"data":1}`, []string{jsonType}, 400, "w"},
		{"POST /v1/streams/s/events?r=1", `{"data":1}`, []string{jsonType}, 400, "r"},
		{"POST /v1/streams/s/events?receipt=yes", `{"data":1}`, []string{jsonType}, 400, "receipt"},
		{"POST /v1/streams/s/events?timeout=5", `{"data":1}`, []string{jsonType}, 400, "timeout"},
		{"POST /v1/streams/s/events?timeout=-5s", `{"data":1}`, []string{jsonType}, 400, "timeout"},
		{"POST /v1/streams/s/events?timeout=24h", `{"data":1}`, []string{jsonType}, 400, "timeout"},
		{"POST /v1/streams/s/events?%zz", `{"data":1}`, []string{jsonType}, 400, "query"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Dunlin-Clock: now"}, 400, "Dunlin-Clock"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Dunlin-Clock: 9000000000000000"}, 400, "Dunlin-Clock"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Dunlin-Timestamp: -1"}, 400, "Dunlin-Timestamp"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Dunlin-Timestamp: 9000000000000000"}, 400, "Dunlin-Timestamp"},
		{"POST /v1/events?ack=all", ``, []string{"Content-Type: application/x-ndjson"}, 400, "ack"},
		{"POST /v1/events?receipt=1", ``, []string{"Content-Type: application/x-ndjson"}, 400, "receipt"},
		{"GET /v1/streams/s/events?limit=0", ``, nil, 400, "limit"},
		{"GET /v1/streams/s/events?limit=10001", ``, nil, 400, "limit"},
		{"GET /v1/streams/s/events?limit=ten", ``, nil, 400, "limit"},
		{"GET /v1/streams/s/events?order=up", ``, nil, 400, "order"},
		{"GET /v1/streams/s/events?from=x", ``, nil, 400, "from"},
		{"GET /v1/streams/s/events?to=2026-13-01T00:00:00Z", ``, nil, 400, "to"},
		{"GET /v1/streams/s/events?after=1", ``, nil, 400, "after"},
		{"GET /v1/streams/s/events?cursor=AAAA", ``, nil, 400, "cursor"},
		{"GET /v1/streams/s/events?r=0", ``, nil, 400, "r"},
		{"GET /v1/streams/s/events?r=4", ``, nil, 400, "r"},
		{"GET /v1/streams/s/events?lim=4", ``, nil, 400, "lim"},
		{"GET /v1/streams/s/events", ``, []string{"Dunlin-Clock: 9000000000000000"}, 400, "Dunlin-Clock"},
		{"GET /v1/streams?cursor=", ``, nil, 400, "cursor"},
		{"GET /v1/streams?cursor=a&after=a", ``, nil, 400, "cursor"},
		{"GET /v1/streams/s/events/1", ``, nil, 400, "id"},
		{"DELETE /v1/streams/s/events/1", ``, nil, 400, "id"},
		{"DELETE /v1/streams/s?before=never", ``, nil, 400, "before"},
		{"DELETE /v1/streams/s?before=", ``, nil, 400, "before"}, // not all of it
		{"GET /v1/streams/s/events/" + now, ``, nil, 404, "not-found"},
		// values
		{"PUT /v1/kv/b/k", `v`, []string{"If-Unmodified-Since: Sat, 26 Dec 2026 10:00:00 GMT"}, 501, "not-implemented"},
		{"PUT /v1/kv/b/k", big + "x", nil, 413, "value"},
		{"PUT /v1/kv/b/" + name, `v`, nil, 413, "key"},
		{"PUT /v1/kv/" + name + "/k", `v`, nil, 413, "bucket"},
		{"PUT /v1/kv/b/k?ttl=1", `v`, nil, 400, "ttl"},
		{"PUT /v1/kv/b/k?ttl=1000000h", `v`, nil, 400, "ttl"},
		{"PUT /v1/kv/b/k", `v`, []string{"Content-Type: ; ;"}, 400, "Content-Type"},
		{"PUT /v1/kv/b/k?w=four", `v`, nil, 400, "w"},
		{"PUT /v1/kv/b/k?key=x", `v`, nil, 400, "key"},
		{"PUT /v1/kv?bucket=b", `v`, nil, 400, "key"},
		{"DELETE /v1/kv?key=k", ``, nil, 400, "bucket"},
		// where requests come from
		{"GET /v1/streams", ``, []string{"Host: evil.example"}, 503, "Host"},
		{"PUT /v1/kv/b/k", `v`, []string{"Host: db1.evil.example:7480"}, 503, "Host"},
		{"GET /v1/streams", ``, []string{"Host: 0.0.0.0:7480"}, 503, "Host"}, // to these, browsers send no Sec-Fetch-Site
		{"GET /v1/streams", ``, []string{"Host: [::]:7480"}, 503, "Host"},
		{"GET /v1/streams", ``, []string{"Host: [::ffff:7f00:1]:7480"}, 503, "Host"},
		{"GET /v1/streams", ``, []string{"Sec-Fetch-Site: cross-site"}, 403, "Sec-Fetch-Site"},
		{"GET /v1/streams", ``, []string{"Sec-Fetch-Site: same-site"}, 403, "Sec-Fetch-Site"},
		{"GET /v1/kv/b/k", ``, []string{"Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: navigate"}, 403, "Sec-Fetch-Site"},
		{"GET /v1/streams", ``, []string{"Origin: https://evil.example"}, 403, "Origin"},
		{"PUT /v1/kv/b/k", `v`, []string{"Origin: https://evil.example"}, 403, "Origin"},
		{"PUT /v1/kv/b/k", `v`, []string{"Origin: null"}, 403, "Origin"},
		{"DELETE /v1/kv/b/k", ``, []string{"Sec-Fetch-Site: cross-site"}, 403, "Sec-Fetch-Site"},
		{"POST /v1/streams/s/events", `{"data":1}`, []string{jsonType, "Origin: http://localhost:3000"}, 403, "Origin"},
		// paths
		{"GET /index.html", ``, nil, 404, "not-found"},
		{"GET /v2/streams", ``, nil, 404, "not-found"},
		{"PATCH /v1/streams/s/events", ``, nil, 405, "method-not-allowed"},
		{"POST /v1/kv/b/k", ``, nil, 405, "method-not-allowed"},
		{"OPTIONS /v1/kv/b/k", ``, nil, 405, "method-not-allowed"},
	} {
		r := f.do(c.request, c.body, c.headers...)
		what := c.request
		if len(what) > 80 {
			what = what[:80]
		}
		what += " " + c.body[:min(len(c.body), 80)] + " " + strings.Join(c.headers, ", ")
		if r.StatusCode != c.status {
			t.Errorf("%s: status %d, want %d: %s", what, r.StatusCode, c.status, r.body)
			continue
		}
		if got := r.Header.Get("Content-Type"); got != "application/problem+json" {
			t.Errorf("%s: Content-Type %s", what, got)
		}
		v := f.want(r, c.status)
		kind, _ := strings.CutPrefix(fmt.Sprint(v["type"]), problem.TypePrefix)
		if field, _ := v["field"].(string); field != c.field && kind != c.field {
			t.Errorf("%s: field %q of %s, want %q", what, field, r.body, c.field)
		}
		if v["status"] != float64(c.status) || v["title"] == "" || v["detail"] == "" {
			t.Errorf("%s: %s", what, r.body)
		}
	}
	if n := store.peers.groups.Load(); n != 0 {
		t.Errorf("refused requests wrote %d groups", n)
	}
}

// TestWhoIsServed: a node by its names and by every address, its own pages, and what a
// reader types into a browser.
func TestWhoIsServed(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Hosts = []string{"db1:7480", "DB.example", "0.0.0.0"} })
	for _, headers := range [][]string{
		{"Origin: " + f.url}, {"Sec-Fetch-Site: same-origin"}, {"Sec-Fetch-Site: none"},
		{"Host: DB1:7480"}, {"Host: db.example."}, {"Host: localhost"}, {"Host: 10.1.2.3:7480"}, {"Host: [::1]:7480"}, {"Host: [fe80::1]"}, {"Host: 0.0.0.0:7480"},
	} {
		f.want(f.do("PUT /v1/kv/b/k", "v", headers...), 200)
		f.want(f.do("GET /v1/kv/b/k", "", headers...), 200)
	}
	r := f.do("GET /v1/kv/b/k", "", "Host: db2:7480")
	if f.want(r, http.StatusServiceUnavailable); !strings.Contains(r.body, `\"db2\": add the name to the http.hosts setting`) {
		t.Errorf("it does not say which setting to change: %s", r.body)
	}
	if r := f.do("PATCH /v1/streams/s/events", ""); r.Header.Get("Allow") != "GET, OPTIONS, POST" {
		t.Errorf("Allow: %s", r.Header.Get("Allow"))
	}
}

// TestHealthChecks of balancers and shippers: by GET and HEAD, of the port and of the paths
// that they send to and read from.
func TestHealthChecks(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Version = "v9" })
	if v := f.want(f.do("GET /", ""), 200); v["service"] != "dunlin" || v["version"] != "v9" || v["api"] != "/v1/openapi.yaml" {
		t.Errorf("%v", v)
	}
	f.want(f.do("PUT /v1/kv/b/k", "value"), 200)
	for _, path := range []string{"/", "/v1/events", "/v1/streams", "/v1/streams/s/events", "/v1/kv/b/k", "/v1/openapi.yaml"} {
		if r := f.do("HEAD "+path, ""); r.StatusCode != 200 || r.body != "" {
			t.Errorf("HEAD %s: %d %q", path, r.StatusCode, r.body)
		}
	}
	if r := f.do("HEAD /v1/openapi.yaml", ""); r.ContentLength != int64(len(openAPI)) {
		t.Errorf("a request for the time gets the length %d, so Node does not reuse its connection", r.ContentLength)
	}
}

func TestBoundedRequests(t *testing.T) {
	store := newFakeStore(t)
	entered, leave := make(chan struct{}), make(chan struct{})
	store.wait = func() { entered <- struct{}{}; <-leave }
	f := start(t, store, func(c *Config) { c.Requests = 1 })
	done := make(chan reply)
	go func() { done <- f.do("PUT /v1/kv/b/k", "v") }()
	<-entered
	r := f.do("GET /v1/streams", "")
	if v := f.want(r, http.StatusTooManyRequests); r.Header.Get("Retry-After") != "1" || v["retry_after"] != 1.0 {
		t.Errorf("%v %s", r.Header, r.body)
	}
	close(leave)
	f.want(<-done, 200)
}

// TestProblemsGolden shows every error of the cluster as clients see it.
func TestProblemsGolden(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, func(c *Config) { c.WriteTimeout = 50 * time.Millisecond })
	var out bytes.Buffer
	for _, c := range []struct {
		name string
		err  error
	}{
		{"overloaded here", &quorum.OverloadedError{Local: true, Detail: "16 MiB of writes are in flight", RetryAfter: 1500 * time.Millisecond}},
		{"overloaded replicas", &quorum.OverloadedError{Detail: "queue full"}},
		{"unavailable", &quorum.UnavailableError{Need: 2, Alive: 1}},
		{"unavailable after sending", &quorum.UnavailableError{Need: 2, Alive: 1, Sent: true, Detail: "disk full"}},
		{"unavailable in a datacenter", &quorum.UnavailableError{Need: 2, Datacenter: "dc2"}},
		{"timeout", &quorum.TimeoutError{Need: 2, Got: 0, Write: true}},
		{"skewed", &coordinator.SkewedError{Err: errors.New("6s ahead of 2 of 2 peers")}},
		{"no catalog", coordinator.ErrNoCatalog},
		{"stopping", coordinator.ErrStopping},
		{"clock ceiling", fmt.Errorf("coordinator: stamp the write: %w", hlc.ErrCeiling)},
		{"unknown table", &quorum.UnknownTableError{Table: 1}},
		{"row too large", &coordinator.TooLargeError{What: "row", Bytes: 3 << 20, Max: 2 << 20}},
		{"canceled", context.Canceled},
		{"unexpected", errors.New("secret path /var/lib")},
	} {
		store.commit = func(int) error { return c.err }
		r := f.post("s", `{"data":1}`)
		fmt.Fprintf(&out, "%s (write): %d", c.name, r.StatusCode)
		if after := r.Header.Get("Retry-After"); after != "" {
			fmt.Fprintf(&out, ", Retry-After: %s", after)
		}
		fmt.Fprintf(&out, "\n%s", r.body)
	}
	store.read = func() error { return &quorum.TimeoutError{Need: 2, Got: 1} }
	for _, path := range []string{"/v1/streams/s/events", "/v1/kv/b/k", "/v1/streams"} {
		r := f.do("GET "+path, "")
		fmt.Fprintf(&out, "timeout (GET %s): %d\n%s", path, r.StatusCode, r.body)
	}
	golden := filepath.Join("testdata", "problems.txt")
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(golden, out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if out.String() != string(want) {
		t.Errorf("problems differ from %s (UPDATE_GOLDEN=1 writes it anew):\n%s", golden, out.String())
	}
	if !strings.Contains(f.log.String(), "secret path") {
		t.Error("an unexpected error was not logged")
	}
}

func TestRowErrorsAreTheRequests(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	store.rowError = func(int) error { return &quorum.TimeoutError{Need: 2, Got: 1, Write: true} }
	v := f.want(f.post("s", `{"data":1}`), http.StatusGatewayTimeout)
	if v["need"] != 2.0 || v["got"] != 1.0 || v["may_have_applied"] != true {
		t.Errorf("%v", v)
	}
}

func TestNoCatalogYet(t *testing.T) {
	store := newFakeStore(t)
	store.view = nil
	f := start(t, store, nil)
	check := func(r reply) {
		t.Helper()
		if clock := r.Header.Get(headerClock); r.StatusCode != http.StatusServiceUnavailable || clock != "" {
			t.Errorf("%s %s: status %d, clock %q", r.Request.Method, r.Request.URL, r.StatusCode, clock)
		}
	}
	for _, request := range []string{"GET /v1/streams/s/events", "GET /v1/streams", "PUT /v1/kv/b/k", "GET /v1/kv/b/k"} {
		check(f.do(request, ""))
	}
	check(f.post("s", `{"data":1}`))
	check(f.do("POST /v1/events", "{}\n", "Content-Type: application/x-ndjson"))
}

func TestCompressedSingles(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	var packed bytes.Buffer
	zw := gzip.NewWriter(&packed)
	fmt.Fprint(zw, `{"data":1}`)
	zw.Close()
	f.want(f.do("POST /v1/streams/s/events", packed.String(), jsonType, "Content-Encoding: gzip"), 201)
	packed.Reset()
	zw.Reset(&packed)
	zw.Write(make([]byte, 64<<20)) // a bomb
	zw.Close()
	f.want(f.do("PUT /v1/kv/b/k", packed.String(), "Content-Encoding: gzip"), 413)
}

func TestUnescapedSlashIsExplained(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, path := range []string{"/v1/streams/harbour/tugs/events", "/v1/kv/bucket/a/b"} {
		if r := f.do("GET "+path, ""); r.StatusCode != http.StatusNotFound || !strings.Contains(r.body, "%2F") {
			t.Errorf("%s: %d %s", path, r.StatusCode, r.body)
		}
	}
}
