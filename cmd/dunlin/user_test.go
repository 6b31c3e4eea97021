package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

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
