package sim

import (
	"fmt"
	"slices"
	"strings"
)

// checker is a part of the judgment of a run that can excuse operations.
type checker int

const (
	valueChecker   checker = iota // of answered reads of registers
	streamChecker                 // of acknowledged appends
	tailChecker                   // of appends that were acknowledged at quorum or all
	counterChecker                // of acknowledged increments
	batchChecker                  // of batches that were not refused
	serialChecker                 // of conditional writes and serial reads that were not refused
	checkers
)

// floors has the least percentage of its operations that each checker must judge. A floor is at most
// half of the usual share, so that chance does not reach it, and an exemption that covers too much does.
var floors = [checkers]struct {
	name    string
	percent int
}{
	valueChecker:   {"values", 25},
	streamChecker:  {"streams", 30},
	tailChecker:    {"tails", 15},
	counterChecker: {"counters", 30},
	batchChecker:   {"batches", 40},
	serialChecker:  {"serial", 25},
}

// Judgments counts, for each checker, the operations that it has judged and excused. An operation is
// excused if its loss, or a stale answer, would have passed. A run without violations proves
// nothing about those.
type Judgments [checkers]struct{ Judged, Excused int }

func (j *Judgments) count(c checker, judged bool) {
	if judged {
		j[c].Judged++
	} else {
		j[c].Excused++
	}
}

// String has a line for each checker that has seen an operation.
func (j Judgments) String() string {
	var s strings.Builder
	for c, n := range j {
		if n.Judged+n.Excused > 0 {
			fmt.Fprintf(&s, "  %-8s %6d judged %6d excused\n", floors[c].name, n.Judged, n.Excused)
		}
	}
	return s.String()
}

// belowFloors describes each checker that has judged nothing, or too small a share. It leaves out
// the checkers that a run has switched off.
func (j Judgments) belowFloors(off ...checker) (below []string) {
	for c := range checkers {
		n, floor := j[c], floors[c]
		if !slices.Contains(off, c) && (n.Judged == 0 || 100*n.Judged < floor.percent*(n.Judged+n.Excused)) {
			below = append(below, fmt.Sprintf("the checker of %s has judged %d operations and excused %d: it must judge at least %d %%",
				floor.name, n.Judged, n.Excused, floor.percent))
		}
	}
	return below
}
