package httpapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
)

// serveAlone sends a request without a connection. A chunked one has no Content-Length.
func (f *front) serveAlone(request, body string, chunked bool, headers ...string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	var reader io.Reader = strings.NewReader(body)
	if chunked {
		reader = io.MultiReader(reader)
	}
	r := httptest.NewRequest(method, "http://127.0.0.1"+path, reader)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	f.api.ServeHTTP(w, r)
	return w
}

func TestEveryRouteReadsItsRequestWholeOrRefusesIt(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	paths := loadDocument(t).Paths
	fill := strings.NewReplacer("{$}", "", "{", "", "}", "").Replace
	for _, rt := range f.api.routes() {
		method, path, _ := strings.Cut(strings.TrimSuffix(rt.pattern, "{$}"), " ")
		isRead := method == http.MethodGet || method == http.MethodHead
		if !isRead {
			w := f.serveAlone(fill(rt.pattern), "", false, "Content-Range: bytes 6-9/10")
			want := 400
			if ships(httptest.NewRequest(method, fill(path), nil)) {
				want = 503 // a shipper would drop its batch at a 400
			}
			if w.Code != want || !strings.Contains(w.Body.String(), "Content-Range is not supported") {
				t.Errorf("%s with Content-Range: %d %s", rt.pattern, w.Code, w.Body)
			}
		}
		if isRead && strings.HasPrefix(path, lokiPath) && paths[path]["post"] != nil {
			method = http.MethodPost // a search takes its form with either method
		}
		documented := paths[path][strings.ToLower(method)].(map[string]any)["requestBody"] != nil
		if documented != readsBody(rt.pattern) {
			t.Errorf("%s: openapi.yaml and bodyRoutes differ on whether it reads a body", rt.pattern)
		}
		if documented {
			continue
		}
		for _, body := range []string{`{"before":"2020-01-01"}`, "before=2020-01-01", "[]", "{}{}", strings.Repeat(" ", 100) + "x"} {
			for _, chunked := range []bool{false, true} {
				if w := f.serveAlone(fill(rt.pattern), body, chunked); w.Code != 400 || !strings.Contains(w.Body.String(), "is not read by this route") {
					t.Errorf("%s with %q, chunked %t: %d %s", rt.pattern, body, chunked, w.Code, w.Body)
				}
			}
		}
	}
}

func TestANewRouteRefusesABody(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	f.api.mux.Handle("POST /new", f.api.serve(route{"POST /new", need{access.Read, selected}, takesEvents}))
	f.api.metrics.routes["POST /new"] = f.api.metrics.routes[""]
	for body, want := range map[string]int{"": 200, "{}": 200, " { }\r\n": 200, "\n": 200, `{"a":1}`: 400} {
		for _, chunked := range []bool{false, true} {
			if w := f.serveAlone("POST /new", body, chunked); w.Code != want {
				t.Errorf("%q, chunked %t: %d %s", body, chunked, w.Code, w.Body)
			}
		}
	}
}

func TestATrimThatLostItsBoundDeletesNothing(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.post("s", `{"data":1}`), 201)
	now := f.store.now().UTC()
	before := func(ahead time.Duration, layout string) string {
		return "before=" + url.QueryEscape(now.Add(ahead).Format(layout))
	}
	for query, want := range map[string]string{
		"tz=UTC":                         "is missing",
		"tz=":                            "is missing",
		"time_format=ms&w=one":           "is missing",
		"before=":                        "is empty",
		"before":                         "is empty",
		"before=+&tz=UTC":                "is empty",
		before(24*time.Hour, time.Stamp): "has no year",
		before(time.Hour, time.Stamp):    "has no year",
		before(-time.Hour, time.Stamp) + "&tz=-05:00":                              "has no year",
		before(24*time.Hour, "02.01. 15:04") + "&time_format=%25d.%25m.+%25H:%25M": "has no year",
	} {
		for _, route := range []string{"DELETE /v1/streams/s?", "DELETE /v1/stream?stream=s&"} {
			f.wantText(f.do(route+query, ""), 400, want)
		}
	}
	f.want(f.do("DELETE /v1/streams/s", `{"before":"2020-01-01"}`, jsonType), 400)
	f.want(f.do("DELETE /v1/streams/s?"+before(-time.Hour, time.Stamp), ""), 200)
	if len(f.read("streams/s/events")) != 1 {
		t.Fatal("the event is gone")
	}
	f.want(f.do("DELETE /v1/streams/s?"+before(24*time.Hour, time.RFC3339), ""), 200)
	if left := f.read("streams/s/events"); len(left) != 0 {
		t.Errorf("a bound with its year has left %q", left)
	}
}

func TestDeletesOfStreamsAreAudited(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	writer := f.users.Add("writer", "write keyspace:*")
	for request, want := range map[string]string{
		"DELETE /v1/streams/a%0Ab":                                         `did="delete stream" on="a\nb" ok=true`,
		"DELETE /v1/stream?stream=s&before=2020-01-01":                     `did="delete range" on=s ok=true detail="before 2020-01-01T00:00:00Z"`,
		"DELETE /v1/streams/s/events/5bb8c44c-e712-11f1-8080-80809253c8f0": "",
		"DELETE /v1/kv/b/k":                                                "",
	} {
		f.want(f.do(request, "{}", writer), 200)
		lines := f.users.Audited()
		isWanted := func(line string) bool { return strings.HasPrefix(line, "who=writer ") && strings.HasSuffix(line, want) }
		if len(lines) != min(len(want), 1) || len(slices.DeleteFunc(slices.Clone(lines), isWanted)) != 0 {
			t.Errorf("%s: got %q, want %q", request, lines, want)
		}
	}
}

func TestArraysAreCountedBeforeTheyAreDecoded(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	f.api.groups.store = &groupstore.Store{} // no request gets that far
	many := func(item string) string { return strings.Repeat(item+",", (1<<20)/(len(item)+1)) + item }
	for _, c := range [][2]string{
		{"POST /v1/groups/g/sync", `{"parts":[` + many("{}") + `]}`},
		{"POST /v1/groups/g/sync", `{"parts":[{"dead_letters":{"begun":[` + many("{}") + `]}}]}`},
		{"POST /v1/groups/g/sync", `{` + many(`"PARTS":[{},{}]`) + `}`},
		{"POST /v1/groups/g/forget", `{"keys":[` + many(`""`) + `]}`},
		{"PUT /v1/groups/g", `{"users":[` + many(`""`) + `]}`},
		{"PATCH /v1/groups/g", `{"users":[` + many(`""`) + `]}`},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w := f.serveAlone(c[0], c[1], false, jsonType)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		if w.Code != 400 || !strings.Contains(w.Body.String(), "too many items") || allocated > 8<<20 {
			t.Errorf("%s %.50s: %d %s, with %d bytes", c[0], c[1], w.Code, w.Body, allocated)
		}
	}
}
