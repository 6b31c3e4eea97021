package target

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// streamRuleNotes compares the retention rules of a cluster with those of a backup. A restore sets
// none: a rule that was dropped since would delete events again, and nobody would have seen a preview.
func streamRuleNotes(live, backup schema.StreamRules) (notes []string) {
	if slices.ContainsFunc(live, func(r schema.StreamRule) bool { return r.Days > 0 }) {
		notes = append(notes, fmt.Sprintf("the restore suspends the cluster's retention rules until you set them again, because they would also delete restored events: %v", live))
	}
	for _, r := range slices.Backward(backup) { // exceptions come before the rules that they limit
		if slices.ContainsFunc(live, func(l schema.StreamRule) bool { return l.Prefix == r.Prefix && l.Days == r.Days }) {
			continue
		}
		notes = append(notes, fmt.Sprintf("the backup has a retention rule that the cluster lacks; to set it: dunlin stream retention set %s %s",
			literal.ShellQuote(r.Pattern()), r.Period()))
	}
	return notes
}
