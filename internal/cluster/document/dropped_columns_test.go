package document

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestDroppedColumnsAreRemembered(t *testing.T) {
	alter := func(a schema.Alteration) schema.Change { return schema.AlterTable(kit.Rows.Keyspace, kit.Rows.Name, a) }
	add := func(name string, of *types.Type) schema.Change {
		return alter(schema.Alteration{Add: []schema.Column{{Name: name, Type: of, Role: schema.Regular}}})
	}
	c := kit.Cluster(t, kit.Members(1), 1, kit.Rows)
	d := Document{Format: NewestFormat(), Layout: c.Layout, Schema: c.Schema}
	for i := range 101 {
		name := fmt.Sprint("c", i)
		var err error
		if d, err = d.Define(add(name, types.Int).Then(alter(schema.Alteration{Drop: []string{name}}))); err != nil {
			t.Fatal(err)
		}
	}
	if got := len(d.Schema.TableNamed(kit.Rows.Keyspace, kit.Rows.Name).DroppedColumns); got != 100 {
		t.Errorf("%d columns are remembered, want 100", got)
	}
	if _, err := d.Define(add("c100", types.Float)); err == nil {
		t.Error("a column has come back with another type")
	}
}
