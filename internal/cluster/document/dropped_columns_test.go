package document

import (
	"fmt"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestDroppedColumnsAreRememberedFromTheirFeatureLevel(t *testing.T) {
	alter := func(a schema.Alteration) schema.Change { return schema.AlterTable(kit.Rows.Keyspace, kit.Rows.Name, a) }
	add := func(name string, of *types.Type) schema.Change {
		return alter(schema.Alteration{Add: []schema.Column{{Name: name, Type: of, Role: schema.Regular}}})
	}
	for level, want := range map[schema.FeatureLevel]int{schema.FeatureDroppedColumns - 1: 0, schema.FeatureDroppedColumns: 100} {
		c := kit.Cluster(t, kit.Members(1), 1, kit.Rows)
		d := Document{Format: FormatOf(level), Layout: c.Layout, Schema: c.Schema}
		for i := range 101 {
			name := fmt.Sprint("c", i)
			var err error
			if d, err = d.Define(add(name, types.Int).Then(alter(schema.Alteration{Drop: []string{name}}))); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(d.Schema.TableNamed(kit.Rows.Keyspace, kit.Rows.Name).DroppedColumns); got != want {
			t.Errorf("level %d: %d columns are remembered, want %d", level, got, want)
		}
		if _, err := d.Define(add("c100", types.Float)); (err != nil) != (want > 0) {
			t.Errorf("level %d: with another type: %v", level, err)
		}
	}
}
