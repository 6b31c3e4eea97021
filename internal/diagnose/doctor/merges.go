package doctor

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkMerges reports the merges that have not finished, because no node deletes their tables.
func (e *exam) checkMerges() {
	for _, t := range e.View.Tables() {
		if t.Merging() {
			e.add(e.unfinishedMerge(t))
		}
	}
}

func (e *exam) unfinishedMerge(source *schema.TableView) client.Finding {
	table := fmt.Sprintf("%s --id %d", source.ClientName(), source.ID)
	f := client.Finding{
		Check: "merge", Severity: client.SeverityWarning, Keyspace: source.ClientKeyspace(),
		Summary: fmt.Sprintf("The merge of %s (id %d) has not finished", source.ClientName(), source.ID),
		Detail: "Until it has, the offline copy keeps its disk space, even on a full disk and past the undo window, " +
			"and the table that took its name keeps its tombstones.",
	}
	l, err := e.View.Lineage(source.ID)
	if err != nil {
		f.Detail += fmt.Sprintf(" The merge cannot be finished: %v.", err)
	} else {
		f.Fixes = append(f.Fixes, e.anywhere("Finish the merge, unless it is still running", "dunlin table undrop "+table+" --merge"))
	}
	if err == nil && e.Now.Before(l.LeasedUntil()) { // a running merge renews its lease
		f.Severity = client.SeverityNote
	}
	f.Fixes = append(f.Fixes,
		e.anywhere("Bring the old rows back under another name, which needs no space", "dunlin table undrop "+table+" --as KEYSPACE.TABLE"),
		e.anywhere("Or delete the rows that were not merged, for good", "dunlin table forget "+table))
	return f
}
