package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestSafeToStopSelfNeedsOneNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"safe": true, "nodes": ["461eee54"]}`)
	}))
	defer node.Close()
	t.Setenv(client.NodeVariable, node.URL+","+node.URL)
	for line, want := range map[string]int{
		"self":                     2,
		"461eee54,SELF":            2,
		"461eee54":                 0,
		"self --node " + node.URL:  0,
		"self --admin " + node.URL: 0,
	} {
		var out strings.Builder
		if code := run(t.Context(), strings.Fields("doctor --safe-to-stop "+line), &out, &out); code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", line, code, want, &out)
		}
	}
}
