package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Future is what a member stores with timestamps in the future.
type Future struct {
	Ahead      time.Duration `json:"ahead"` // of the greatest timestamp
	Partitions int           `json:"partitions"`
	More       bool          `json:"more,omitempty"`  // there are too many to count
	Named      []string      `json:"named,omitempty"` // some of them
}

// futureNamedMax is how many partitions the finding names.
const futureNamedMax = 10

func (e *exam) checkFutureTimestamps() {
	// To a member whose own clock is behind, all recent writes lie in the future.
	members := slices.DeleteFunc(e.reporting(), func(m *Member) bool { return m.Report.Future == nil || m.Report.Clock.Fault != "" })
	if len(members) == 0 {
		return
	}
	var all Future
	for _, m := range members {
		f := m.Report.Future
		all.Ahead = max(all.Ahead, f.Ahead)
		all.Partitions = max(all.Partitions, f.Partitions)
		all.More = all.More || f.More
		all.Named = append(all.Named, f.Named...)
	}
	slices.Sort(all.Named)
	all.Named = slices.Compact(all.Named)

	partitions := units.Count(max(all.Partitions, len(all.Named)), "partition", "partitions")
	detail := "A clock was ahead. Until that time, tails skip those events, their streams cannot be erased, and CQL drivers' writes to those rows are hidden. " +
		"Other writes to them, and deletes, are stamped in the future too."
	if all.More {
		detail += " The partitions are so many that all writes are slower: move the data to a new cluster, as docs/reference/wrong-clocks.md describes."
	}
	if len(all.Named) > 0 {
		detail += " Among them: " + strings.Join(all.Named[:min(len(all.Named), futureNamedMax)], "; ") + "."
	}
	e.add(client.Finding{
		Check: "future-timestamps", Severity: client.SeverityWarning, Nodes: ids(members),
		Summary: fmt.Sprintf("Timestamps of at least %s are up to %s in the future", partitions, about(all.Ahead)),
		Detail:  detail,
		Fixes: []client.Fix{e.anywhere("If you cannot wait, stop all writes to those partitions, copy what you need, and delete them. "+
			"Write to them again only after tombstone GC has ended this finding", "dunlin doctor")},
	})
}
