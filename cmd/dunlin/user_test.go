package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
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

func TestPermissionsAreShownAsFlags(t *testing.T) {
	user := client.User{Grants: []access.Grant{{Right: access.Define, On: access.Everything()}}}
	if got := rights(&user); got != "--ddl 'keyspace:*'" {
		t.Error(got)
	}
}

func TestScopeWarnings(t *testing.T) {
	tables := []admin.Table{{Name: "shop.orders"}}
	for what, want := range map[string]string{
		"kv:cursors": "table:dunlin.kv", "kv:*": "table:dunlin.kv", "KV/cursors": "table:dunlin.kv", "dunlin.kv": "table:dunlin.kv",
		"shop.orders": "table:shop.orders", "tables:shop.orders": "Permissions apply to", "a,b": "'stream:a,b'", "a/*/b*": "a prefix",
		"stream:kv:cursors": "", "prefix:tenant:": "", "harbour/*": "", "*": "every stream", "table:dunlin.events": "", "orders.eu": "", "kvetch": "", "table:dunlin.kv": "",
	} {
		if got := scopeWarning(what, tables); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", what, got)
		}
	}
}
