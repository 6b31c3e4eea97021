package document

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestIndexesWaitForTheirFeatureLevel(t *testing.T) {
	c := kit.Cluster(t, kit.Members(1), 1, kit.Rows)
	create := schema.CreateIndex(kit.Rows.Keyspace, kit.Rows.Name, schema.Index{Name: "i", Column: kit.Column})
	d := Document{Format: FormatOf(schema.FeatureIndexes - 1), Layout: c.Layout, Schema: c.Schema}
	if _, err := d.Define(create); err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
		t.Errorf("below the level: %v", err)
	}
	d.Format++
	if _, err := d.Define(create); err != nil {
		t.Errorf("at the level: %v", err)
	}
}
