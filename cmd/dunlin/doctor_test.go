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
	t.Setenv(client.NodeVariable, node.URL)
	for line, want := range map[string]int{
		"self":          2,
		"461eee54,SELF": 2,
		"461eee54":      0,
		"self --node " + node.URL + "," + node.URL: 2,
		"self --node " + node.URL:                  0,
		"self --admin " + node.URL:                 0,
	} {
		var out strings.Builder
		if code := run(t.Context(), strings.Fields("doctor --safe-to-stop "+line), &out, &out); code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", line, code, want, &out)
		}
	}
}

func TestDoctorIgnoresOnlyTheNamedKeyspaces(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"members": 6, "findings": [
			{"check": "datacenter-replicas", "severity": "warning", "keyspace": "shop", "summary": "shop lacks replicas"},
			{"check": "datacenter-replicas", "severity": "warning", "keyspace": "cache", "summary": "cache lacks replicas"},
			{"check": "insecure", "severity": "note", "summary": "a note"}]}`)
	}))
	defer node.Close()
	for ignored, want := range map[string]int{"cache": 1, "cache,shop": 0} {
		var out strings.Builder
		code := run(t.Context(), []string{"doctor", "--node", node.URL, "--ignore-keyspace", ignored}, &out, &out)
		if code != want || strings.Contains(out.String(), "cache lacks") || !strings.Contains(out.String(), "a note") {
			t.Errorf("%s: exit code %d, want %d\n%s", ignored, code, want, &out)
		}
	}
}
