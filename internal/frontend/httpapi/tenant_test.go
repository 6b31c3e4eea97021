package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

const asShop = labelset.Header + ": shop"

// TestNoRouteShowsAnotherTenant aims every route that reads at another tenant, also one that is added later.
func TestNoRouteShowsAnotherTenant(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		const foreign = `loki/bank/-/{app="vault"}`
		f.storePushed("bank", "vault", "secret=1", time.Time{})
		f.storePushed("shop", "cart", "own", time.Time{})
		f.want(f.post("dunlin%2Frefused", `{"data":"secret"}`), 201)
		time.Sleep(5 * time.Second)
		fill := strings.NewReplacer("{$}", "", "{stream}", url.PathEscape(foreign), "{name}", "stream").Replace
		shows := func(r reply) bool {
			cursor, _ := base64.RawURLEncoding.DecodeString(r.Header.Get(headerNext))
			text := r.body + string(cursor)
			return r.StatusCode == 200 && (strings.Contains(text, "secret") || strings.Contains(text, "vault") || strings.Contains(text, "dunlin/refused"))
		}
		everything := url.QueryEscape(`{stream=~".+"}`)
		tried := 0
		for _, rt := range f.api.routes() {
			if rt.need == anybody || !strings.HasPrefix(rt.pattern, "GET ") {
				continue
			}
			for _, query := range []string{
				"", "prefix=loki/", "stream=" + url.QueryEscape(foreign), "stream=dunlin/refused", "query=" + everything, "limit=1&query=" + everything, "match[]=" + everything,
			} {
				request := fill(rt.pattern) + "?" + query
				if rt.need.on == followed || strings.HasSuffix(rt.pattern, "/tail") {
					request += "&after=start&wait=1s"
				}
				if !shows(f.do(request, "")) {
					continue
				}
				tried++
				if r := f.do(request, "", asShop); shows(r) {
					t.Errorf("%s: %s", request, r.body)
				}
			}
		}
		if tried < 20 {
			t.Errorf("only %d requests show the other tenant without the header", tried)
		}
	})
}

func TestTenantHeaderRefuses(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	f.api.metrics.routes["GET /new"] = f.api.metrics.routes[""]
	f.api.mux.Handle("GET /new", f.api.serve(route{"GET /new", need{access.Read, selected}, takesEvents}))
	for _, c := range []struct {
		request, tenants string
		status           int
	}{
		{"GET /new", "", 200},
		{"GET /new", "shop", 403},
		{"GET /v1/streams", "bank shop", 403},
		{pushRoute, "bank shop", 503},
		{"GET /v1/streams", "shop shop", 200},
		{"GET /v1/keys?bucket=b", "shop", 200},
		{"GET /v1/streams/orders/events", "shop", 200},
		{"DELETE /v1/stream?stream=loki/bank/x", "shop", 403},
		{"DELETE /v1/stream?stream=loki/shop/x", "shop", 200},
		{"POST /v1/events", "shop", 403},
		{"POST /v1/events", "bank", 200},
		{"GET /v1/prefix/streams?prefix=loki/shop/", "shop", 200},
		{"GET /v1/prefix/streams?prefix=orders", "shop", 200},
		{"GET /v1/prefix/streams?prefix=loki/shop", "shop", 403},
		{"GET /v1/prefix/streams?prefix=lo", "shop", 403},
		{"GET /v1/prefix/erased?at=1&prefix=dunlin/", "shop", 403},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		body := ""
		if method == http.MethodPost {
			body = `{"stream":"loki/bank/-/{a=\"b\"}","data":1}`
		}
		r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/x-ndjson")
		r.Header[http.CanonicalHeaderKey(labelset.Header)] = strings.Fields(c.tenants)
		w := httptest.NewRecorder()
		f.api.ServeHTTP(w, r)
		if w.Code != c.status {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}

func TestTenantAppendsToOrdinaryStreams(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.wantText(f.do("POST /v1/ingest?stream=loki/loki-0/app", `{"log":"a"}`, jsonType, asShop), 200, `"accepted":1`)
	f.want(f.do("POST /v1/stream/events?stream=loki/loki-0/app", `{"data":1}`, jsonType, asShop), 201)
	f.want(f.do("POST /v1/stream/events?stream="+url.QueryEscape(`loki/bank/-/{a="b"}`), `{"data":1}`, jsonType, asShop), 403)
}

func TestTenantPagesThroughStreams(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	visible := []string{"a", "loki/bank0", "loki/shop/1", "loki/shop/2", "z"}
	hidden := []string{"dunlin/refused", "loki/bank/1", "loki/bank/2", "loki/bank/é", "loki/cafe/1", "loki/shop2/1", "loki/shop2/2"}
	for _, name := range slices.Concat(visible, hidden) {
		f.want(f.post(url.PathEscape(name), `{"data":1}`), 201)
	}
	for limit := 1; limit <= 13; limit++ {
		var listed []string
		for after, more := "", true; more; more = after != "" {
			var page struct {
				Streams []string
				Next    string
			}
			r := f.do(fmt.Sprintf("GET /v1/streams?limit=%d&after=%s", limit, url.QueryEscape(after)), "", asShop)
			if err := json.Unmarshal([]byte(r.body), &page); err != nil || (page.Next != "" && !slices.Contains(visible, page.Next)) {
				t.Fatalf("%s: %v", r.body, err)
			}
			listed, after = append(listed, page.Streams...), page.Next
		}
		if !slices.Equal(listed, visible) {
			t.Errorf("pages of %d have %q", limit, listed)
		}
	}
	f.wantText(f.do("GET /v1/streams?limit=1&prefix=loki/bank/", "", asShop), 200, `{"streams":[],"next":null}`)
}
