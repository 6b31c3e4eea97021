package admin

import (
	"net/http"
	"strings"
	"testing"
)

// windowedNode has a table with windows of an hour, and one with windows of a day.
type windowedNode struct{ *fakeNode }

func (windowedNode) Status() (Status, error) {
	return Status{Tables: []Table{{Name: "k.hourly", WindowSeconds: 3600}, {Name: "k.daily", WindowSeconds: 86400}}}, nil
}

func TestMonthsAreNotTakenForMinutes(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	s.env.Node = windowedNode{n}
	for _, c := range []struct{ request, retention, advice string }{
		{"PUT /v1/tables/k.daily", "6m", "write 6min for minutes, or 180d for months"},
		{"PUT /v1/tables/k.daily", "90m", "2700d"},
		{"PUT /v1/tables/k.hourly", "1y6m", "545d"},
		{"POST /v1/tables/k.hourly/plan", "1y6m", "545d"},
	} {
		w := do(s, c.request, `{"retention":"`+c.retention+`"}`)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), c.advice) || len(n.set) > 0 {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
	if w := do(s, "PUT /v1/tables/k.hourly", `{"retention":"90m"}`); w.Code != http.StatusOK {
		t.Errorf("90m of hourly windows: %d %s", w.Code, w.Body)
	}
}
