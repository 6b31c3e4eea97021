package rejects

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// warnFor is how long empty results mention a rejection. The alert fires for as long.
const warnFor = time.Hour

// Merge adds up several nodes' tallies by kind and tenant, and returns the most recent first.
func Merge(tallies []Tally) (merged []Tally) {
	type key struct {
		kind      Kind
		tenant    string
		anonymous bool
	}
	index := map[key]int{}
	byAge := func(a, b Tally) int { return cmp.Compare(a.Age, b.Age) }
	for _, t := range slices.SortedStableFunc(slices.Values(tallies), byAge) {
		k := key{t.Kind, t.Tenant, t.Anonymous}
		i, found := index[k]
		if !found {
			index[k] = len(merged)
			merged = append(merged, t)
			continue
		}
		merged[i].Count += t.Count
		merged[i].FirstAge = max(merged[i].FirstAge, t.FirstAge)
	}
	return merged
}

// Warnings returns the sentences for an empty result of a tenant's query.
func Warnings(tallies []Tally, tenant string) (warnings []string) {
	isUnrelated := func(t Tally) bool { return t.Tenant != tenant || t.Age >= warnFor }
	for _, t := range Merge(slices.DeleteFunc(slices.Clone(tallies), isUnrelated)) {
		age := units.FormatDuration(t.Age.Round(time.Second))
		switch t.Kind {
		case Records:
			warnings = append(warnings, fmt.Sprintf("Dunlin has refused %s of the tenant %q, most recently %s ago: %q. An operator finds refused lines in the stream dunlin/refused.",
				units.Count(t.Count, "pushed line", "pushed lines"), tenant, age, t.Reason))
		case Requests: // without the reason, since its sender may have had no login
			warnings = append(warnings, fmt.Sprintf("Dunlin has refused %s of the tenant %q, most recently %s ago with the status %d. An operator finds the reason with dunlin doctor.",
				units.Count(t.Count, "whole push", "whole pushes"), tenant, age, t.Status))
		}
	}
	return warnings
}
