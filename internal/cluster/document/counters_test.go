package document

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func TestCountersWaitForTheFeatureLevel(t *testing.T) {
	create := schema.CreateTable(schema.Table{Keyspace: schema.BuiltinKeyspace, Name: "counts", Columns: []schema.Column{
		{Name: "k", Type: types.Int, Role: schema.Partition},
		{Name: "n", Type: types.Counter, Role: schema.Regular},
	}})
	d := loaded(t, 3, 3)
	d.Format = FormatOf(schema.FeatureCounters - 1)
	if _, err := d.Define(create); err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
		t.Errorf("with members that cannot read the table: %v", err)
	}
	d.Format = FormatOf(schema.FeatureCounters)
	defined(t, d, create)
}
