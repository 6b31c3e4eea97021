package define

import (
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Removal is what a DROP TABLE, DROP KEYSPACE or TRUNCATE takes from clients.
type Removal struct {
	Keyspace string
	Table    string // empty: all of the keyspace
	// Undo is for the caller to set, before it applies the Definition's Change.
	Undo schema.Undo
	// WhyNot says why Undo has no window. It is empty if the operator has turned undo off.
	WhyNot string
}

// Covers reports whether a table is among those that are removed.
func (r *Removal) Covers(t *schema.Table) bool {
	return t.Offline == nil && t.Keyspace == r.Keyspace && (r.Table == "" || r.Table == t.Name)
}

func (p *planner) removes(keyspace, table string) *Removal {
	p.Removal = &Removal{Keyspace: keyspace, Table: table}
	return p.Removal
}

// UndoWarnings tells a client what the change from one schema to the next means for undo: whether
// it can be undone, and which earlier ones no longer can.
func (d *Definition) UndoWarnings(before, after *schema.Schema) (warnings []string) {
	var kept, lost int
	var evicted []string
	mergeable := false
	for _, t := range before.Tables {
		removed := d.Removal != nil && d.Removal.Covers(t)
		switch gone := after.Dropped.Has(t.ID); {
		case removed && gone:
			lost++
		case removed:
			kept++
			mergeable = after.Table(t.ID).Offline.Successor != 0
		case gone:
			evicted = append(evicted, t.ClientName())
		}
	}
	if kept > 0 {
		warnings = append(warnings, d.Removal.undoable(mergeable))
	}
	switch {
	case lost > 0 && d.Removal.Undo.Window > 0:
		warnings = append(warnings, fmt.Sprintf("This cannot be undone for %d of %d tables: the schema has no room to keep them", lost, lost+kept))
	case lost > 0 && d.Removal.WhyNot != "":
		warnings = append(warnings, "This cannot be undone: "+d.Removal.WhyNot)
	}
	if len(evicted) > 0 {
		warnings = append(warnings, fmt.Sprintf("The schema has reached its limit, so these dropped or truncated tables can no longer be undropped: %.1000s",
			strings.Join(evicted, ", ")))
	}
	return warnings
}

func (r *Removal) undoable(mergeable bool) string {
	name := strings.TrimSuffix(r.Keyspace+"."+r.Table, ".")
	window := units.FormatDuration(r.Undo.Window)
	if r.Undo.Window == 24*time.Hour {
		window = "24 hours"
	}
	merge := ""
	if mergeable {
		merge = `, adding "--merge" once the table has new rows`
	}
	return fmt.Sprintf(`This can be undone for %s with "dunlin table undrop %s"%s. To free the disk at once, run "dunlin table forget %[2]s"`, window, name, merge)
}
