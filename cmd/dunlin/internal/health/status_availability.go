package health

import (
	"fmt"
	"io"
	"strings"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
)

// printAvailability prints at which consistency levels requests succeed. Only a status in an outage has that.
func printAvailability(out io.Writer, a *doctor.Availability) error {
	if a == nil || len(a.Placements) == 0 {
		return nil
	}
	var rows [][]string
	for _, p := range a.Placements {
		for _, l := range p.Levels {
			level := l.Level
			if l.Datacenter != "" {
				level += " in " + l.Datacenter
			}
			rows = append(rows, []string{level, outcomeText(l.Reads, a.Ranges), outcomeText(l.Writes, a.Ranges), riskText(l), strings.Join(p.Keyspaces, ", ")})
		}
	}
	fmt.Fprintln(out, "\nWhat still works, if each member that this node cannot reach is down:")
	return text.Table(out, []string{"LEVEL", "READS", "WRITES", "ONE MORE FAILURE CAN STOP", "KEYSPACES"}, rows)
}

func outcomeText(o doctor.Outcome, ranges int) string {
	switch o.FailingRanges {
	case 0:
		return "succeed"
	case ranges:
		return "FAIL"
	}
	return fmt.Sprintf("FAIL in %d of %d ranges", o.FailingRanges, ranges)
}

func riskText(l doctor.LevelAvailability) string {
	switch reads, writes := len(l.Reads.Needed) > 0, len(l.Writes.Needed) > 0; {
	case reads && writes:
		return "reads and writes"
	case reads:
		return "reads"
	case writes:
		return "writes"
	}
	return "-"
}
