package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// TestFollowPrintsEachMatchOnce, although the search and the tail overlap, and a connection breaks.
func TestFollowPrintsEachMatchOnce(t *testing.T) {
	ids := event.NewIDs(1)
	var events []string
	for i := range 6 {
		id := ids.Next(time.Date(2026, 3, 14, 6, 0, i, 0, time.UTC))
		events = append(events, fmt.Sprintf(`{"stream":"s","id":"%s","data":"line %d"}`+"\n", id, i))
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	responses := []struct{ after, body string }{
		{"settled", `{"after":"m1"}` + "\n"},
		{"", events[1] + events[0]},
		{"m1", events[3] + events[1] + events[2] + `{"after":"m2"}` + "\n" + events[4]},
		{"m2", events[5] + events[4] + `{"after":"m3"}` + "\n"},
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(responses) == 0 {
			interrupt()
			return
		}
		next := responses[0]
		responses = responses[1:]
		if r.FormValue("after") != next.after || r.FormValue("query") != someLogs || r.Header.Get("X-Scope-OrgID") != "shop" {
			t.Errorf("%s %v, want after=%s", r.URL, r.Header, next.after)
		}
		if level := r.FormValue("r"); level != "each_quorum" {
			t.Errorf("%s asks for level %q, which misses the writes of other datacenters", r.URL, level)
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		fmt.Fprint(w, next.body)
	}))
	defer node.Close()
	var out, loud bytes.Buffer
	code := run(ctx, []string{"query", someLogs, "--follow", "--limit", "100", "--tenant", "shop", "--http", node.URL}, &out, &loud)
	got := strings.Join(regexp.MustCompile(`line \d`).FindAllString(out.String(), -1), ", ")
	if code != 0 || got != "line 0, line 1, line 2, line 3, line 4, line 5" || loud.Len() > 0 {
		t.Errorf("%d, %s, %q", code, got, &loud)
	}
}
