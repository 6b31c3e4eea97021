package node

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestUndropExplainsMistakes: a refusal must not say that kept rows are lost, nor advise to hide rows.
func TestUndropExplainsMistakes(test *testing.T) {
	t := newRestoreTest(test)
	t.createEmpty("orders")
	t.must(t.insert("orders", "p"))
	undo := schema.Undo{Now: time.Now(), Window: time.Hour}
	_, err := t.node.catalog.Define(t.Context(), undo.Truncate(schema.BuiltinKeyspace, "orders"))
	t.must(err)
	refuses := func(name, want string) {
		t.Helper()
		_, err := t.node.Undo.Undrop(t.Context(), name, client.UndropOptions{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("undrop %s: %v, want %q", name, err, want)
		}
	}
	refuses("dunlin.Orders", "there is dunlin.orders;")
	refuses("orders", "there is dunlin.orders;")
	refuses("Dunlin", "there is dunlin;")
	refuses("dunlin.other", "no table dunlin.other is kept")

	_, err = t.node.Undo.Undrop(t.Context(), "dunlin.orders", client.UndropOptions{})
	t.must(err)
	refuses("dunlin.orders", "no rows to bring back")
}
