package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

const (
	someLogs  = `{stream="a"}`
	someCount = `sum(count_over_time({stream="a"}[5m]))/sum(count_over_time({stream="b"}[1h]))`
)

func TestWrongQueriesSendNothing(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Error(r.URL) }))
	defer node.Close()
	for line, want := range map[string]string{
		`query {stream="a"}|unpack`:                          "\n  {stream=\"a\"}|unpack\n               ^\n",
		"query " + someLogs + " --step 1m":                   "count_over_time",
		"query " + someLogs + " --follow --until 1h":         "leave out --until",
		"query " + someLogs + " -f --order desc":             "leave out --order",
		"query " + someCount + " --follow":                   "is for log queries",
		"query " + someLogs + " --limit -1":                  "0 for all",
		"query " + someLogs + " --order up":                  "asc or desc",
		"query " + someLogs + " --timeout 2h":                "1ms to 1h",
		"query " + someLogs + " --since 1h --until 2h":       "not before --until",
		"query " + someCount + " --limit 5":                  "topk",
		"query " + someCount + " --step 0":                   "at least 1ms",
		"query " + someCount + " --since 30d --step 1m":      "the limit is 11001",
		"event read a --since 1h --from 2h":                  "not both",
		"event read a --until 1h --to 2h":                    "not both",
		"event read a --grep " + strings.Repeat("x", 10_000): "cannot be searched for",
	} {
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields(line), "--http", node.URL), &out, &loud)
		if code != 2 || out.Len() > 0 || !strings.Contains(loud.String(), want) {
			t.Errorf("%.80s: %d %q", line, code, &loud)
		}
	}
}

// TestFailedQueryKeepsItsFirstPage, exits with 1, and says what happened.
func TestFailedQueryKeepsItsFirstPage(t *testing.T) {
	for want, fail := range map[string]func(w http.ResponseWriter, interrupt func()){
		"interrupted":   func(_ http.ResponseWriter, interrupt func()) { interrupt() },
		"403 Forbidden": func(w http.ResponseWriter, _ func()) { w.WriteHeader(http.StatusForbidden) },
		"may take 1ms (--timeout)": func(w http.ResponseWriter, _ func()) {
			// A node responds when the query's time is up. The client repeats an earlier 504.
			query, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			<-query.Done()
			w.WriteHeader(http.StatusGatewayTimeout)
		},
	} {
		for _, form := range []string{"ndjson", "table"} {
			ctx, interrupt := context.WithCancel(t.Context())
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.PostFormValue("cursor") != "" {
					fail(w, func() { interrupt(); <-r.Context().Done() })
					return
				}
				w.Header().Set("Content-Type", "application/x-ndjson")
				w.Header().Set("Dunlin-Next", "more")
				fmt.Fprintln(w, `{"data":"first"}`)
			}))
			var out, loud bytes.Buffer
			code := run(ctx, []string{"query", someLogs, "--timeout", "1ms", "-o", form, "--http", node.URL}, &out, &loud)
			if code != 1 || !strings.Contains(out.String(), "first") || !strings.Contains(loud.String(), want) {
				t.Errorf("%s, %s: %d %q %q", want, form, code, &out, &loud)
			}
			interrupt()
			node.Close()
		}
	}
}

// TestQueryMarksAndExplains: failures are counted over all pages, and a node's warning replaces the hint on times.
func TestQueryMarksAndExplains(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("query") == someCount {
			fmt.Fprint(w, `{"data":{"resultType":"vector","result":[]},"warnings":["A cause."]}`)
			return
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		if r.PostFormValue("query") != someLogs {
			w.Header().Set("Dunlin-Warnings", `["A cause \u00e9\u001b."]`)
			return
		}
		if r.PostFormValue("cursor") == "" {
			w.Header().Set("Dunlin-Next", "more")
		}
		fmt.Fprintln(w, `{"data":"fine"}`+"\n"+`{"data":"odd","__error__":"LabelFilterErr"}`)
	}))
	defer node.Close()
	const counted = `2 events marked with __error__="LabelFilterErr"`
	for line, want := range map[string]struct{ out, loud string }{
		someLogs + " -o table":  {"[LabelFilterErr] odd", counted},
		someLogs + " -o ndjson": {`"__error__":"LabelFilterErr","data":"odd"`, counted},
		`{job="a"}`:             {"", ".\nA cause é\\x1b.\n"},
		someCount:               {"", ".\nA cause.\n"},
	} {
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields("query "+line), "--http", node.URL), &out, &loud)
		if code != 0 || !strings.Contains(out.String(), want.out) || !strings.Contains(loud.String(), want.loud) || strings.Contains(loud.String(), "--until") {
			t.Errorf("%s: %d %q %q", line, code, &out, &loud)
		}
	}
}

// TestPartlyReadablePrefixIsRefused: a query would succeed, without the forbidden streams.
func TestPartlyReadablePrefixIsRefused(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/streams" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Type", "application/x-ndjson")
		fmt.Fprintln(w, `{"stream":"pay/open","data":1}`)
	}))
	defer node.Close()
	var out, loud bytes.Buffer
	if code := run(t.Context(), []string{"event", "read", "--prefix", "pay", "--http", node.URL}, &out, &loud); code != 1 || out.Len() > 0 {
		t.Errorf("%d %q %q", code, &out, &loud)
	}
}
