package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAStarredPrefixThatSelectsNothingIsExplained(t *testing.T) {
	withoutQueries := http.NewServeMux()
	withoutQueries.Handle("/v1/", &erasingNode{visible: []string{"web/a"}})
	server := httptest.NewServer(withoutQueries)
	defer server.Close()
	for line, explained := range map[string]bool{
		"event read --prefix web/*": true, "event export --prefix web/*": true,
		"event read --prefix none/": false, "event export --prefix none/": false,
	} {
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields(line), "--http", server.URL), &out, &loud)
		if code != 0 || strings.Contains(loud.String(), "ordinary character") != explained {
			t.Errorf("%s: exit code %d: %s", line, code, &loud)
		}
	}
}
