package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestNoGrantOnABucketReachesAnOlderNode, which would take it for one on a stream.
func TestNoGrantOnABucketReachesAnOlderNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/status" {
			t.Errorf("%s %s is sent", r.Method, r.URL)
		}
		_, _ = io.WriteString(w, `{"feature_level":10}`)
	}))
	defer node.Close()
	var loud strings.Builder
	code := run(t.Context(), strings.Fields("user grant ada --read bucket:carts --node "+node.URL), io.Discard, &loud)
	if code == 0 || !strings.Contains(loud.String(), "needs feature level 11") {
		t.Errorf("exit code %d: %s", code, &loud)
	}
}

func TestUserCommandsSendTheNamesOfTheAPI(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		http.Error(w, string(body), http.StatusBadRequest)
	}))
	defer node.Close()
	sent := func(line string) string {
		var loud strings.Builder
		run(t.Context(), strings.Fields(line+" --node "+node.URL), io.Discard, &loud)
		return loud.String()
	}
	if got, alias := sent("user secret ada"), sent("user password ada"); got != alias || !strings.Contains(got, `"kind":"secret"`) {
		t.Errorf("secret: %spassword: %s", got, alias)
	}
	if got := sent("user grant ada --ddl keyspace:a"); !strings.Contains(got, `{"right":"define","on":"keyspace:a"}`) {
		t.Errorf("--ddl: %s", got)
	}
}
