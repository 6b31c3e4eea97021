package schema

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// droppedColumnsMax is how many dropped columns a table remembers, so that they cannot fill the schema.
const droppedColumnsMax = 100

// DroppedColumn keeps a column's name from coming back with another type. A driver whose statement
// was prepared for the old type prepares it again, but may resend the bytes that it has encoded:
// an int would then be stored as a float.
type DroppedColumn struct {
	Name string      `json:"name"`
	Type *types.Type `json:"type"`
}

func (c DroppedColumn) equal(o DroppedColumn) bool { return c.Name == o.Name && c.Type.Equal(o.Type) }

func (t *Table) rememberDropped(c *Column) {
	all := append(slices.Clone(t.DroppedColumns), DroppedColumn{c.Name, c.Type})
	t.DroppedColumns = all[max(0, len(all)-droppedColumnsMax):]
}

// reuseName refuses an added column that would misread the values of a dropped column with its name.
func (t *Table) reuseName(c *Column) error {
	i := slices.IndexFunc(t.DroppedColumns, func(d DroppedColumn) bool { return d.Name == c.Name })
	if i < 0 {
		return nil
	}
	if was := t.DroppedColumns[i].Type; !c.Type.Accepts(was) && !readsAs(was, c.Type, true) {
		return fmt.Errorf("column %s was dropped with the type %s, and prepared statements may still send such values: "+
			"give the new %s column another name", c.Name, was, c.Type)
	}
	t.DroppedColumns = slices.Delete(slices.Clone(t.DroppedColumns), i, i+1)
	return nil
}

func (t *Table) validateDroppedColumns() error {
	for _, c := range t.DroppedColumns {
		if c.Type.Validate() != nil {
			return fmt.Errorf("the dropped column %s has an unknown type", c.Name)
		}
	}
	return nil
}
