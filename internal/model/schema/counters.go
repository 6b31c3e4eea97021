package schema

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// HasCounters reports whether the table has a counter. Then all columns outside its key are counters.
func (t *Table) HasCounters() bool {
	return slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Type.Kind == types.KindCounter })
}

func (t *Table) validateCounters() error {
	if !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Type.Has(types.KindCounter) }) {
		return nil
	}
	for _, c := range t.Columns {
		if counter := c.Type.Kind == types.KindCounter; counter == c.IsKey() {
			return fmt.Errorf("column %s: in a table with counters, all columns outside the primary key are counters, and none in it", c.Name)
		}
	}
	if t.DefaultTTL > 0 || t.AppendOnly {
		return errors.New("a table with counters cannot have a default TTL, or be append-only")
	}
	return nil
}
