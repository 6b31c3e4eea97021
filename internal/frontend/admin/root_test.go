package admin

import (
	"strings"
	"testing"
)

func TestRootListsWhatCanBeRead(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	n.users.Add("root", "admin keyspace:*")
	w := doFrom(s, "10.0.0.6", "GET /", "")
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	for _, rt := range s.routes() {
		path, read := strings.CutPrefix(rt.pattern, "GET ")
		profile := strings.HasPrefix(path, "/debug/pprof/") && path != "/debug/pprof/"
		if read && !profile && path != "/{$}" && !strings.Contains(w.Body.String(), rt.pattern+" ") && !strings.Contains(w.Body.String(), rt.pattern+"\n") {
			t.Errorf("the root does not list %s", rt.pattern)
		}
	}
	if w := do(s, "GET /other", ""); w.Code != 404 {
		t.Errorf("an unknown path: %d", w.Code)
	}
}
