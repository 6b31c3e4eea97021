// Package causes names the likely causes of an empty or surprising result of a query. It does no I/O.
//
// LogQL accepts many queries that cannot mean what was typed: a missing label is empty, and "\b" is
// a backspace. The node that serves a query calls Warnings, and each client shows those sentences.
// A warning never changes a result, so it needs no feature level.
package causes

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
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
	// Matched says for each selector of a metric query, from left to right, whether an event has passed
	// its pipeline. Series cannot tell that: operators both add series and remove them.
	Matched []bool
	Found   bool // the result has events, even if Events lacks them
	// Sample returns some events of a selector in the query's times, or none if that fails.
	// Warnings calls Sample only if the result lacks what the query asks of a field.
	Sample func(selector string) []Event

	Tenant string // of the request
	// HasPushed reports whether the user may read a label set of the tenant with a label, or any label
	// set for "". It returns true if it cannot tell. Warnings calls HasPushed only for a selector that has
	// not matched.
	HasPushed func(label string) bool
	// SelectsNothing reports whether a selector is known to have no event in the query's times. If it
	// is set, such a selector gets a warning even without a likely cause.
	SelectsNothing func(selector string) bool
}

// empty reports whether a log query has found nothing.
func (r *Result) empty() bool { return !r.Found && len(r.Events) == 0 }

// matched reports whether an event has passed the scan at an index.
func (r *Result) matched(scan int) bool {
	if scan < len(r.Matched) {
		return r.Matched[scan]
	}
	return !r.empty()
}

// lacks reports whether no series has a label.
func (r *Result) lacks(label string) bool {
	return !slices.ContainsFunc(r.Series, func(s logql.Series) bool { return s.Labels.Get(label) != "" })
}

// Warnings returns a few sentences on a query that logql has accepted, or none.
func Warnings(query string, result Result) []string {
	result.HasPushed = remembered(result.HasPushed)
	r := review{result: &result, samples: map[string]*sample{}}
	for _, s := range r.check(query) {
		r.checkSelectsAny(s)
	}
	return r.warnings
}

// Mistake returns the first of those warnings that the text of a query proves, or "". It does not depend
// on events, so a query that has passed once always passes.
func Mistake(query string, tenant string) string {
	r := review{result: &Result{Tenant: tenant}}
	r.check(query)
	return r.mistake
}

// check gathers the warnings, and returns the query's scans.
func (r *review) check(query string) []*scan {
	tree, err := syntax.Parse(query)
	if err != nil {
		return nil
	}
	scans := scansOf(tree, func(selector string) *logql.Program { return programOnLabels(r.result.Tenant, selector) })
	for i, s := range scans {
		s.empty, s.alone = !r.result.matched(i), len(scans) == 1
		before := r.causes
		r.checkMatchers(s)
		r.checkSelector(s)
		r.checkStrings(s)
		for _, u := range s.uses {
			r.checkUse(s, u)
			r.checkField(s, u)
		}
		s.explained = r.causes > before
	}
	return scans
}

// checkSelectsAny is silent if only the pipeline has left nothing: for |= "error", that is good news.
func (r *review) checkSelectsAny(s *scan) {
	if r.result.SelectsNothing == nil || !s.empty || s.explained {
		return
	}
	if !s.hasPipeline || r.result.SelectsNothing(s.selector()) {
		r.warn(fmt.Sprintf("The selector %s matches no event that you may read in its range. Check its names and values, and the tenant.", r.clip(s.selector())))
	}
}

// review gathers the warnings on one query.
type review struct {
	quoting
	result   *Result
	samples  map[string]*sample // by selector
	warnings []string
	causes   int    // the warnings, with those that were left out
	mistake  string // the first evident one

	keepsRepeats bool
}

func (r *review) warn(warning string) {
	if warning == "" {
		return
	}
	r.causes++
	isRepeat := !r.keepsRepeats && slices.Contains(r.warnings, warning)
	if len(r.warnings) < maxWarnings && !isRepeat {
		r.warnings = append(r.warnings, warning)
	}
}

// warnEvident is warn for a mistake that the text of the query proves.
func (r *review) warnEvident(warning string) {
	r.mistake = cmp.Or(r.mistake, warning)
	r.warn(warning)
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
