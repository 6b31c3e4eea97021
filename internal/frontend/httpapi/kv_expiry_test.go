package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// expiryOf returns the expiry of a key of the bucket b, on which all reads must agree.
func (f *front) expiryOf(key string) string {
	f.t.Helper()
	get := f.do("GET /v1/kv/b/"+key, "")
	f.want(get, 200)
	expires := get.Header.Get(headerExpires)
	unchanged := f.do("GET /v1/kv/b/"+key, "", "If-None-Match: *")
	f.want(unchanged, http.StatusNotModified)
	results := f.want(f.do("POST /v1/read", readsOf(valueItem(key)), jsonType), 200)["results"].([]any)
	field, told := results[0].(map[string]any)["value"].(map[string]any)["expires"]
	head := f.do("HEAD /v1/kv/b/"+key, "")
	for _, other := range []any{head.Header.Get(headerExpires), unchanged.Header.Get(headerExpires), cmp.Or[any](field, never)} {
		if other != expires || !told {
			f.t.Errorf("a GET tells the expiry %q, and another read %q", expires, other)
		}
	}
	return expires
}

func TestAnExpiryIsKept(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	before := store.now()
	f.want(f.do("PUT /v1/kv/b/k?ttl=30m", "v"), 200)
	expires := f.expiryOf("k")
	at, err := time.Parse(time.RFC3339, expires)
	if err != nil || at.Before(before.Add(30*time.Minute-time.Second)) || at.After(store.now().Add(30*time.Minute)) {
		t.Fatalf("a TTL of 30 minutes from %v ends at %q", before, expires)
	}
	for name, update := range map[string]func(){
		"a put":          func() { f.want(f.do("PUT /v1/kv/b/k?expires="+expires, "1"), 200) },
		"a sloppy put":   func() { f.want(f.do("PUT /v1/kv/b/k?sloppy=true&w=all&expires="+expires, "2"), 200) },
		"a batch of one": func() { f.writeMany("", []string{putItem("k", "3", `"expires":"`+expires+`"`)}) },
		"a conditional put": func() {
			r := f.do("PUT /v1/kv/b/k?expires="+expires, "4", "If-Match: *")
			if r.StatusCode != 200 || r.Header.Get(headerExpires) != expires {
				t.Errorf("%d %v %s", r.StatusCode, r.Header, r.body)
			}
		},
	} {
		store.ahead.Add(int64(90*time.Second + 300*time.Millisecond))
		update()
		if got := f.expiryOf("k"); got != expires {
			t.Errorf("%s has moved the expiry from %s to %s", name, expires, got)
		}
	}
	store.ahead.Add(int64(at.Sub(store.now())))
	f.want(f.do("GET /v1/kv/b/k", ""), 404)
	f.want(f.do("PUT /v1/kv/b/k?expires="+expires, "late"), 400)
	f.want(f.do("PUT /v1/kv/b/k?expires="+expires, "late", "If-Match: *"), 412)
}

func TestAPermanentValueSaysSo(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, query := range []string{"", "expires=never"} {
		f.want(f.do("PUT /v1/kv/b/k?ttl=1h", "v"), 200)
		f.want(f.do("PUT /v1/kv/b/k?"+query, "v"), 200)
		if got := f.expiryOf("k"); got != never {
			t.Errorf("with %q, the value expires at %q", query, got)
		}
	}
}

func TestAnExpiryIsRoundedUp(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	second := time.Now().Add(time.Hour).Truncate(time.Second)
	asked := second.Add(-999 * time.Millisecond).In(time.FixedZone("", 2*60*60)).Format(time.RFC3339Nano)
	f.want(f.do("PUT /v1/kv/b/k?expires="+url.QueryEscape(asked), "v"), 200)
	if got, want := f.expiryOf("k"), second.UTC().Format(time.RFC3339); got != want {
		t.Errorf("%s is stored as %s, want %s", asked, got, want)
	}
}

func TestAWrongExpiryIsRefused(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("PUT /v1/kv/b/k", "v"), 200)
	in := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339Nano) }
	for _, expires := range []string{
		"", "0", "3600", "soon", "0001-01-01T00:00:00Z", "9999-01-01T00:00:00Z", in(-time.Millisecond), in(21 * 365 * 24 * time.Hour), in(time.Hour) + "&ttl=1h",
	} {
		for _, condition := range []string{"Accept: */*", "If-Match: *"} {
			if p := f.want(f.do("PUT /v1/kv/b/k?expires="+expires, "wrong", condition), 400); p["field"] != "expires" {
				t.Errorf("%q: %v", expires, p)
			}
		}
	}
	f.wantValue("k", "v")
}

// TestAnUnreadableExpiryAdvisesOnlyWhatItsRouteTakes has a time for each error that names time_format or tz on other routes.
func TestAnUnreadableExpiryAdvisesOnlyWhatItsRouteTakes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, expires := range []string{"30m", "soon", "01/02/2040", "01022040", "2040-01-02 03:04:05 CST"} {
		put := "PUT /v1/kv/b/k?expires=" + url.QueryEscape(expires)
		for _, body := range []string{
			f.do(put, "v").body,
			f.do(put, "v", "If-None-Match: *").body,
			f.do(writeManyRoute, writesOf(putItem("k", "v", `"expires":"`+expires+`"`)), jsonType).body,
		} {
			if !strings.Contains(body, "use ttl") || strings.Contains(body, "time_format") || strings.Contains(body, "tz=") {
				t.Errorf("%q: %s", expires, body)
			}
		}
	}
}
