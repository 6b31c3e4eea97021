package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// exported runs an export, and returns its events as stream:data.
func exported(t *testing.T, line string) (code int, events, loud string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(t.Context(), strings.Fields("event export "+line), &out, &errs)
	var got []string
	for row := range strings.Lines(out.String()) {
		var ev client.Event
		if err := json.Unmarshal([]byte(row), &ev); err != nil || ev.ID == "" {
			t.Fatalf("%q: %v", row, err)
		}
		got = append(got, ev.Stream+":"+string(ev.Data))
	}
	return code, strings.Join(got, " "), errs.String()
}

func TestEventExport(t *testing.T) {
	t.Setenv(client.NodeVariable, fakeNode(t))
	for line, want := range map[string]string{
		"":           "a/x:1 a/x:4 a/x:5 a/y:2 a/y:3 b*:6 bb:7",
		"a/*":        "a/x:1 a/x:4 a/x:5 a/y:2 a/y:3",
		"a/y":        "a/y:2 a/y:3",
		"b*":         "b*:6 bb:7",
		"--prefix b": "b*:6 bb:7",
		"c*":         "",
	} {
		if code, got, loud := exported(t, line); code != 0 || got != want {
			t.Errorf("%s: %d %q, want %q\n%s", line, code, got, want, loud)
		}
	}
}

func TestEventExportEndsAndReportsFailures(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/streams", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("r") != "quorum" {
			t.Errorf("streams are listed at the level %q", r.FormValue("r"))
		}
		fmt.Fprintf(w, `{"streams":[%q]}`, r.FormValue("prefix"))
	})
	mux.HandleFunc("GET /v1/stream/events", func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(r.FormValue("cursor"))
		if r.FormValue("stream") == "broken" && n > 0 {
			http.Error(w, "no such thing", http.StatusConflict)
			return
		}
		if r.FormValue("order") == "desc" {
			n = 2
		}
		id := event.FirstID(time.Unix(int64(n), 0))
		page := client.Page{Events: []client.Event{{ID: id.String(), Data: fmt.Append(nil, n)}}, Next: new(strconv.Itoa(n + 1))}
		_ = json.NewEncoder(w).Encode(page)
	})
	node := httptest.NewServer(mux)
	defer node.Close()
	t.Setenv(client.NodeVariable, node.URL)

	if code, got, loud := exported(t, "--prefix busy"); code != 0 || got != "busy:0 busy:1 busy:2" {
		t.Errorf("a stream that never ends: %d %q\n%s", code, got, loud)
	}
	if code, _, loud := exported(t, "--prefix broken"); code != 1 || !strings.Contains(loud, "incomplete") {
		t.Errorf("a stream that cannot be read: %d\n%s", code, loud)
	}
}
