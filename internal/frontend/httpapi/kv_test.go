package httpapi

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestValues(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	f.want(f.do("GET /v1/kv/b/k", ""), 404)
	v := f.want(f.do("PUT /v1/kv/b/k", "hello\x00\xff", "Content-Type: image/png"), 200)
	if v["acks"].(float64) < 2 || v["timestamp"] == nil {
		t.Errorf("%v", v)
	}
	r := f.do("GET /v1/kv/b/k", "")
	f.want(r, 200)
	if r.body != "hello\x00\xff" || r.Header.Get("Content-Type") != "image/png" || r.Header.Get(headerTimestamp) == "" {
		t.Errorf("%q %v", r.body, r.Header)
	}
	tag := r.Header.Get("ETag")
	f.want(f.do("GET /v1/kv/b/k", "", "If-None-Match: "+tag), http.StatusNotModified)
	if head := f.do("HEAD /v1/kv/b/k", ""); head.StatusCode != 200 || head.ContentLength != 7 || head.body != "" {
		t.Errorf("HEAD: %v %q", head.Response, head.body)
	}
	f.want(f.do("PUT /v1/kv/b/k", "two"), 200)
	r = f.do("GET /v1/kv/b/k", "", "If-None-Match: "+tag)
	f.want(r, 200)
	if r.body != "two" || r.Header.Get("Content-Type") != typeBytes || r.Header.Get("ETag") == tag {
		t.Errorf("overwritten without a type: %q %v", r.body, r.Header)
	}
	f.want(f.do("GET /v1/kv/b/other", ""), 404)
	f.want(f.do("GET /v1/kv/b%2Fk/k", ""), 404)
	f.want(f.do("DELETE /v1/kv/b/k", ""), 200)
	f.want(f.do("GET /v1/kv/b/k", ""), 404)
	f.want(f.do("PUT /v1/kv/b/k", ""), 200)
	if r := f.do("GET /v1/kv/b/k", ""); r.StatusCode != 200 || r.body != "" {
		t.Errorf("an empty value: %d %q", r.StatusCode, r.body)
	}
}

// TestValuesByNamesInTheQuery: where no proxy changes them.
func TestValuesByNamesInTheQuery(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const names = "?bucket=..&key=..%2Fstreams%2Fs"
	f.want(f.do("PUT /v1/kv"+names+"&ttl=1h", "v"), 200)
	for _, at := range []string{"/v1/kv" + names, "/v1/kv/%2E%2E/..%2Fstreams%2Fs"} {
		if r := f.do("GET "+at, ""); r.StatusCode != 200 || r.body != "v" {
			t.Errorf("%s: %d %s", at, r.StatusCode, r.body)
		}
	}
	f.want(f.do("DELETE /v1/kv"+names, ""), 200)
	f.want(f.do("GET /v1/kv"+names, ""), 404)
}

// TestValuesKeepTheirType: of two writes with one timestamp either wins, whole.
func TestValuesKeepTheirType(t *testing.T) {
	writes := map[string]string{"text/plain": "a text", "image/png": "0 a picture", "": "neither", "application/json": "{}"}
	for media := range writes {
		for other := range writes {
			f := start(t, newFakeStore(t), nil)
			for _, m := range []string{media, other} {
				f.want(f.do("PUT /v1/kv/b/k", writes[m], "Content-Type: "+m, headerTimestamp+": 1700000000000000"), 200)
			}
			r := f.do("GET /v1/kv/b/k", "")
			got := strings.TrimPrefix(r.Header.Get("Content-Type"), typeBytes)
			if want, known := writes[got]; r.StatusCode != 200 || !known || r.body != want || got != media && got != other {
				t.Errorf("of %q and %q: %q is shown as %q", media, other, r.body, got)
			}
		}
	}
}

func TestValuesExpire(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	f.want(f.do("PUT /v1/kv/b/k?ttl=1h", "v"), 200)
	f.want(f.do("GET /v1/kv/b/k", ""), 200)
	store.ahead.Store(int64(time.Hour + time.Second))
	f.want(f.do("GET /v1/kv/b/k", ""), 404)
}

func TestAStoredPageCannotActForTheNode(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("PUT /v1/kv/b/page", "<script>", "Content-Type: text/html"), 200)
	h := f.do("GET /v1/kv/b/page", "").Header
	if h.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") || h.Get("Cross-Origin-Resource-Policy") != "same-origin" {
		t.Errorf("%v", h)
	}
}
