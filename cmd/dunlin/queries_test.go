package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestQueriesCommand(t *testing.T) {
	const query = `{"id":"a1","node":"0123456789","user":"team","from":"10.0.0.9:5","query":"{stream=\"a\"}\u001b","seconds":61.2,"examined":1500,"done":0.25}`
	node := http.NewServeMux()
	node.HandleFunc("GET /v1/queries", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"queries":[`+query+`,{"id":"b2","waiting":true}],"missing":[{"node":"abcdefabcdef","reason":"it is not reachable"}]}`)
	})
	node.HandleFunc("DELETE /v1/queries/a1", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, query) })
	upgraded, older := httptest.NewServer(node), httptest.NewServer(http.NotFoundHandler())
	defer upgraded.Close()
	defer older.Close()
	for _, c := range []struct {
		line, url string
		code      int
		says      string
	}{
		{"queries", upgraded.URL, 0, `a1 01234567 team 10.0.0.9:5 1m1s 1500 25% {stream="a"}\`},
		{"queries", upgraded.URL, 0, "b2 - 0s 0 waiting"},
		{"queries", upgraded.URL, 0, "node abcdefab are not listed: it is not reachable"},
		{"queries cancel a1", upgraded.URL, 0, "Canceled the query a1 of team after 1m1s"},
		{"queries", older.URL, 1, "does not know this request"},
		{"queries cancel a1", older.URL, 1, "does not know this request"},
	} {
		var out bytes.Buffer
		code := run(t.Context(), append(strings.Fields(c.line), "--admin", c.url), &out, &out)
		if code != c.code || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), c.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.line, code, c.code, c.says, &out)
		}
	}
}
