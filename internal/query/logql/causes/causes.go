// Package causes names the likely causes of an empty or surprising result of a query. It does no I/O.
//
// LogQL accepts many queries that cannot mean what was typed: a missing label is empty, and "\b" is
// a backspace. The node that serves a query calls Warnings, and each client shows those sentences.
// A warning never changes a result, so it needs no feature level.
package causes

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/query/logql"
	"github.com/dunlindb/dunlin/internal/query/logql/syntax"
)

// SampleEvents is how many events are enough to judge the names of fields.
const SampleEvents = 100

const (
	maxWarnings = 4
	maxSamples  = 2 // selectors of one query, since each costs a request
)

// Event is an event of a result or of a sample.
type Event struct{ Stream, Type, Data []byte }

// Result is what a query has found.
type Result struct {
	Events []Event        // of a log query; the first SampleEvents are enough
	Series []logql.Series // of a metric query
	Found  bool           // the result has events, even if Events lacks them
	// Sample returns some events of a selector in the query's times, or none if that fails.
	// Warnings calls Sample only if the result lacks what the query asks of a field.
	Sample func(selector string) []Event

	Tenant string // of the request
	// HasPushed reports whether the user may read a label set of the tenant with a label, or any label
	// set for "". It returns true if it cannot tell. Warnings calls HasPushed only for an empty result.
	HasPushed func(label string) bool
	// SelectsNothing reports whether a selector is known to have no event in the query's times. Only
	// ErasureWarnings calls it.
	SelectsNothing func(selector string) bool
}

func (r *Result) empty() bool { return !r.Found && len(r.Events) == 0 && len(r.Series) == 0 }

// lacks reports whether no series has a label.
func (r *Result) lacks(label string) bool {
	return !slices.ContainsFunc(r.Series, func(s logql.Series) bool { return s.Labels.Get(label) != "" })
}

// Warnings returns a few sentences on a query that the rules have accepted, or none.
func Warnings(query string, rules logql.Rules, result Result) []string {
	r := review{rules: rules, result: &result, samples: map[string]*sample{}}
	r.check(query)
	return r.warnings
}

// check gathers the warnings, and returns the query's scans.
func (r *review) check(query string) []*scan {
	tree, err := syntax.Parse(query)
	if err != nil {
		return nil
	}
	scans := scansOf(tree, func(selector string) *logql.Program { return programOnLabels(r.rules, r.result.Tenant, selector) })
	for _, s := range scans {
		r.checkSelector(s)
		r.checkStrings(s)
		for _, u := range s.uses {
			r.checkUse(u)
			r.checkField(s, u)
		}
	}
	return scans
}

// review gathers the warnings on one query.
type review struct {
	quoting
	rules    logql.Rules
	result   *Result
	samples  map[string]*sample // by selector
	warnings []string

	keepsRepeats  bool
	checkedPushed bool // Result.HasPushed was asked about a selector
}

func (r *review) warn(warning string) {
	isRepeat := !r.keepsRepeats && slices.Contains(r.warnings, warning)
	if warning != "" && len(r.warnings) < maxWarnings && !isRepeat {
		r.warnings = append(r.warnings, warning)
	}
}

// quoting says whether warnings may have the text of a query or of an event. All such text goes through clip.
type quoting uint8

const (
	quoted quoting = iota
	redacted
)

// clip shortens a name or a literal for a warning, which may travel in a header.
func (q quoting) clip(text string) string {
	const limit = 80
	if q == redacted {
		return "…"
	}
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit]) + "…"
	}
	return text
}
