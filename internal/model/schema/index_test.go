package schema

import (
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// TestIndexNamesOfACopy: a table that comes online beside its original gets other names for its indexes.
func TestIndexNamesOfACopy(t *testing.T) {
	s := Builtin(1, "dc1")
	id := s.NextTable
	columns := []Column{{Name: "k", Type: types.Int, Role: Partition}, {Name: "v", Type: types.Int, Role: Regular}}
	s, err := CreateTable(Table{Keyspace: BuiltinKeyspace, Name: "t", Columns: columns}).
		Then(CreateIndex(BuiltinKeyspace, "t", Index{Name: "i", Column: 2})).
		Then(Undo{Now: time.Unix(1, 0), Window: time.Hour}.Truncate(BuiltinKeyspace, "t")).
		Then(BringOnline(id, Naming{Name: "copy"}))(s)
	if err != nil {
		t.Fatal(err)
	}
	for table, name := range map[string]string{"t": "i", "copy": "i_1"} {
		if got := s.TableNamed(BuiltinKeyspace, table).Indexes; !slices.EqualFunc(got, []Index{{Name: name, Column: 2}}, Index.Equal) {
			t.Errorf("%s has the indexes %v", table, got)
		}
	}
}
