package life

import (
	"bytes"
	"net/http"
	"testing"
)

func TestTenantsAndDroppedPushes(t *testing.T) {
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.takeSteps(30, []action{
				{"push lines", 4, (*world).push},
				{"browse as a tenant", 4, (*world).browseAsTenant},
			})
			w.pushDamagedBody()
			w.useGroupsAsTenant()
		})
	})
	if report.Happened["dropped push in the doctor"] == 0 {
		t.Error("this life had no dropped push")
	}
}

// useGroupsAsTenant checks that the header hides the consumer groups that may have other tenants' streams.
func (w *world) useGroupsAsTenant() {
	for _, c := range []struct {
		tenant, method, path, body string
		status                     int
	}{
		{"", http.MethodPut, "/wide", `{"prefix":"loki/"}`, http.StatusOK},
		{"a", http.MethodPut, "/own", `{"prefix":"loki/a/"}`, http.StatusOK},
		{"a", http.MethodPut, "/other", `{"prefix":"loki/a"}`, http.StatusForbidden},
		{"a", http.MethodPut, "/wide", `{"prefix":"loki/a/"}`, http.StatusForbidden},
		{"a", http.MethodGet, "", "", http.StatusOK},
		{"a", http.MethodGet, "/wide", "", http.StatusForbidden},
		{"a", http.MethodPost, "/wide/seek", `{"to":"now"}`, http.StatusForbidden},
		{"a", http.MethodDelete, "/wide", "", http.StatusForbidden},
		{"a", http.MethodDelete, "/own", "", http.StatusOK},
		{"", http.MethodDelete, "/wide", "", http.StatusOK},
	} {
		r := newRequest(c.method, "/v1/groups"+c.path)
		r.header.Set("Content-Type", "application/json")
		r.body = []byte(c.body)
		withTenant(r, c.tenant)
		got := w.send(r)
		if got.status != c.status || (c.tenant != "" && bytes.Contains(got.body, []byte("wide"))) {
			w.violate(BrokenPromise, "%+v: %s", c, got)
		}
	}
}
