package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

const discardsNoteFor = 24 * time.Hour

// Discards counts the writes to a table that reached a member, by a hint or a repair, after a newer
// write had replaced them.
type Discards struct {
	Rows uint64        `json:"rows"` // since the member started
	Age  time.Duration `json:"age"`  // of the last one
}

// checkDiscards never makes more than a note, because an ordinary overwrite can count too.
func (e *exam) checkDiscards() {
	recent := map[string]Discards{}
	var members []*Member
	for _, m := range e.reporting() {
		added := m.Report.addDiscards(recent)
		if added {
			members = append(members, m)
		}
	}
	if len(members) == 0 {
		return
	}
	tables := slices.SortedFunc(maps.Keys(recent), func(a, b string) int {
		return cmp.Or(cmp.Compare(recent[b].Rows, recent[a].Rows), cmp.Compare(a, b))
	})
	var counts []string
	last := discardsNoteFor
	for _, table := range tables {
		counts = append(counts, fmt.Sprintf("%d in %s", recent[table].Rows, table))
		last = min(last, recent[table].Age)
	}
	e.add(client.Finding{
		Check: "discarded-writes", Severity: client.SeverityNote, Nodes: ids(members),
		Summary: "Writes arrived after newer ones had replaced them: " + units.List(counts, namesMax),
		Detail: fmt.Sprintf("Hints or repairs brought them to %s, the last one %s ago. Each replica counts for itself, since its start. "+
			"If both sides of a partition updated the same rows, one side's updates are lost. Ordinary overwrites during an outage can count too. "+
			"To keep both sides' updates, write events or the elements of a CQL map.", names(members), about(last)),
	})
}

// addDiscards adds the counts of the tables with recent discards, and reports whether there are any.
func (r *Report) addDiscards(to map[string]Discards) (added bool) {
	for table, d := range r.Discards {
		if d.Age >= discardsNoteFor {
			continue
		}
		if sum, ok := to[table]; ok {
			d = Discards{Rows: d.Rows + sum.Rows, Age: min(d.Age, sum.Age)}
		}
		to[table] = d
		added = true
	}
	return added
}
