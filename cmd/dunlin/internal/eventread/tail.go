package eventread

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// TailNotices says what delays a tail, and which writes it can miss.
type TailNotices struct {
	waiting   int    // ranges that stand still, as was said last
	uncovered string // the writes that the tail can miss, as was said last
}

// Print says what has changed since the previous mark.
func (n *TailNotices) Print(loud io.Writer, m *client.Mark) {
	n.printDelays(loud, m.Waiting)
	n.warnOfUncovered(loud, m.Uncovered)
}

// printDelays tells what stands still, when that changes.
func (n *TailNotices) printDelays(loud io.Writer, w *client.Standing) {
	ranges, nodes := 0, ""
	if w != nil {
		ranges, nodes = w.Ranges, strings.Join(w.Nodes, ", ")
	}
	if ranges == n.waiting {
		return
	}
	n.waiting = ranges
	switch {
	case ranges == 0:
		fmt.Fprintln(loud, "No range is delayed any more.")
	case nodes == "":
		fmt.Fprintf(loud, "Events are delayed in %s of 1024.\n", text.Count(ranges, "range", "ranges"))
	default:
		fmt.Fprintf(loud, "Events are delayed in %s of 1024, waiting for unreachable nodes: %s\n", text.Count(ranges, "range", "ranges"), nodes)
	}
}

// warnOfUncovered tells which writes the tail can miss, when that changes.
func (n *TailNotices) warnOfUncovered(loud io.Writer, u *client.Uncovered) {
	var levels []string
	if u != nil {
		levels = slices.Clone(u.Levels)
	}
	if i := slices.Index(levels, "local_quorum"); i >= 0 {
		levels[i] += " in " + strings.Join(u.Datacenters, ", ")
	}
	writes := strings.Join(levels, ", or at ")
	if writes != "" && writes != n.uncovered {
		fmt.Fprintf(loud, "WARNING: this tail can miss events that are written at %s. --r each_quorum covers them.\n", text.Plain(writes))
	}
	n.uncovered = writes
}
