package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// A scrape job that was written for an open cluster has neither a login nor TLS.
func TestAScrapeWithoutALoginGets401(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	reader := n.users.Add("reader", "read keyspace:*")
	for _, from := range []string{"127.0.0.1", "10.0.0.6"} {
		if w := doFrom(s, from, "GET /metrics", ""); w.Code != http.StatusUnauthorized || !strings.Contains(w.Body.String(), "--monitor") {
			t.Errorf("from %s: %d %.300s", from, w.Code, w.Body)
		}
	}
	if w := doFrom(s, "127.0.0.1", "GET /metrics", "", reader); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "dunlin user grant reader --monitor") {
		t.Errorf("without the permission: %d %.300s", w.Code, w.Body)
	}
}

func TestScrapesCostOneSlowHash(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	hash, err := access.Choose("sesame")
	if err != nil {
		t.Fatal(err)
	}
	n.users.Change(access.Change{Kind: access.AddUser, Name: "prometheus", Grants: []access.Grant{access.Monitoring()}, Secret: hash})
	for range 5 {
		if w := doFrom(s, "127.0.0.1", "GET /metrics", "", kit.Basic("prometheus", "sesame")); w.Code != http.StatusOK {
			t.Fatalf("%d %.300s", w.Code, w.Body)
		}
	}
	page := httptest.NewRecorder()
	metricsHandler(n.users.Metrics).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	counts := page.Body.String()
	if !strings.Contains(counts, "\ndunlin_login_slow_hashes_total 1\n") {
		t.Error(counts)
	}
	if lines := n.users.Audited(); len(lines) > 0 { // a write could wait for a disk that hangs
		t.Errorf("the scrapes were audited: %q", lines)
	}
}
