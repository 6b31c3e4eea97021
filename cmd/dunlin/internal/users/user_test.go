package users

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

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
		"buckets:carts": "bucket:NAME", "bucket:carts": "", "bucket:*": "", "stream:bucket:carts": "",
		"stream:kv:cursors": "", "prefix:tenant:": "", "harbour/*": "", "*": "every stream", "table:dunlin.events": "", "orders.eu": "", "kvetch": "", "table:dunlin.kv": "",
	} {
		if got := scopeWarning(what, tables); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q", what, got)
		}
	}
}
