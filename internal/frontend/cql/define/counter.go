package define

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func isCounter(t *types.Type) bool { return t.Kind == types.KindCounter }

// checkCounters has the rules of a table with counters, once its columns and options are set.
func checkCounters(t *schema.Table) error {
	plain := func(c schema.Column) bool { return !c.IsKey() && !isCounter(c.Type) }
	switch {
	case !t.HasCounters():
		return nil
	case slices.ContainsFunc(t.Columns, plain):
		return wire.Invalidf("Cannot mix counter and non counter columns in the same table")
	case t.DefaultTTL > 0:
		return wire.Invalidf("Cannot set default_time_to_live on a table with counters")
	}
	return nil
}

// checkAddedCounter refuses a new column that is not of the kind of the table's others. A table
// with nothing but its key takes either kind.
func checkAddedCounter(t *schema.Table, added schema.Column) error {
	other := func(c schema.Column) bool { return !c.IsKey() && isCounter(c.Type) != isCounter(added.Type) }
	switch {
	case !slices.ContainsFunc(t.Columns, other):
		return nil
	case isCounter(added.Type):
		return wire.Configf(`%s: Cannot have a counter column ("%s") in a non counter table`, t.FullName(), added.Name)
	}
	return wire.Configf(`%s: Cannot have a non counter column ("%s") in a counter table`, t.FullName(), added.Name)
}
