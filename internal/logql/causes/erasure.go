package causes

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the warnings of an erasure, whose query must stay out of the logs of scripts.

// Warning is one cause in two wordings.
type Warning struct {
	Text     string
	Redacted string // quotes neither the query nor an event
}

// ErasureWarnings is Warnings for a log query that CheckErasure has accepted. It has further causes of an
// empty result, because a user who overlooks one believes that the events are gone.
func ErasureWarnings(program *logql.Program, result Result) (warnings []Warning) {
	result.Sample = remembered(result.Sample)
	result.HasPushed = remembered(result.HasPushed)
	texts := reviewErasure(program, &result, quoted).warnings
	redactedTexts := reviewErasure(program, &result, redacted).warnings
	for i, text := range texts {
		warnings = append(warnings, Warning{Text: text, Redacted: redactedTexts[i]})
	}
	if len(warnings) == 0 && result.empty() && result.SelectsNothing != nil {
		if selector, _, err := partsOf(program); err == nil && result.SelectsNothing((&scan{matchers: selector.Matchers}).selector()) {
			warnings = append(warnings, Warning{Text: nothingSelected, Redacted: nothingSelected})
		}
	}
	return warnings
}

// ErasureMistake is Mistake for an erasure that has matched nothing. A warning that a repeated erasure may
// get too is none.
func ErasureMistake(program *logql.Program, tenant string) Warning {
	result := &Result{Tenant: tenant}
	return Warning{Text: reviewErasure(program, result, quoted).mistake, Redacted: reviewErasure(program, result, redacted).mistake}
}

// shellVariable is a string's source that is only $NAME or ${name}. A password such as $ecret is none.
var shellVariable = regexp.MustCompile(`^.\$([A-Z_]+|\{\w+\}).$`)

const nothingSelected = "The selector itself matches no event in these times. Unless its events are erased already, check its names and values, the tenant and the times."

// remembered gives both wordings the same facts, for the cost of one request.
func remembered[T any](ask func(string) T) func(string) T {
	if ask == nil {
		return nil
	}
	answers := map[string]T{}
	return func(question string) T {
		if _, known := answers[question]; !known {
			answers[question] = ask(question)
		}
		return answers[question]
	}
}

// reviewErasure keeps repeats, since two warnings may differ only in what they quote.
func reviewErasure(program *logql.Program, result *Result, q quoting) *review {
	r := &review{result: result, quoting: q, keepsRepeats: true, samples: map[string]*sample{}}
	scans := r.check(program.Text())
	_, suffixes, err := partsOf(program)
	if err != nil {
		return r
	}
	if !result.empty() {
		r.checkExclusions(scans[0])
		r.checkSomeAreSpared(program, scans[0], suffixes)
		return r
	}
	for _, l := range scans[0].literals {
		warn := r.warn
		if shellVariable.MatchString(l.source) {
			warn = r.warnEvident
		}
		if strings.Contains(l.source, "${") || variable.MatchString(l.source) {
			warn(fmt.Sprintf("The string %s seems to have a variable. A shell replaces none inside single quotes.", r.clip(l.source)))
		}
	}
	for _, u := range scans[0].uses {
		r.checkCaseOfValue(scans[0], u)
	}
	for _, s := range suffixes {
		switch {
		case s.LineFilter != nil:
			r.checkEmptyLineFilter(scans[0], s.LineFilter)
		case s.Stage.Logfmt != nil && scans[0].onLabels == nil && !scans[0].formatted:
			r.checkLogfmt(scans[0])
		}
	}
	return r
}

// checkExclusions warns of a negated comparison whose label no sampled event has, as after a typing error.
func (r *review) checkExclusions(s *scan) {
	if len(r.warnings) > 0 { // such as the same, with a similar label
		return
	}
	comparisons := slices.Clone(s.matchers)
	for _, u := range s.uses {
		if u.place == inFilter && (u.origin == fromAnyField || u.origin == fromPushed) {
			comparisons = append(comparisons, u.comparison)
		}
	}
	for _, c := range comparisons {
		label := c.Name.Value
		if !excludesValues(c) || isEventLabel(label) || strings.HasPrefix(label, "__") {
			continue
		}
		if events := r.sampleFor(s, use{}); events != nil && len(events.events) > 0 && !events.hasAnywhere(label) {
			r.warn(fmt.Sprintf("In a sample of %s, none has the label %s, so its comparison may spare nothing. Check its spelling.",
				countEvents(int64(len(events.events))), r.clip(label)))
		}
	}
}

// checkSomeAreSpared warns of a query whose negations exclude no sampled event, for whatever reason.
func (r *review) checkSomeAreSpared(program *logql.Program, s *scan, suffixes []*syntax.Suffix) {
	positive := scan{matchers: slices.DeleteFunc(slices.Clone(s.matchers), excludesValues)}
	negates := len(positive.matchers) < len(s.matchers) ||
		slices.ContainsFunc(s.uses, func(u use) bool { return u.place == inFilter && excludesValues(u.comparison) }) ||
		slices.ContainsFunc(suffixes, func(x *syntax.Suffix) bool { return x.LineFilter != nil && isNegated(x.LineFilter.Operator) })
	if !negates || len(r.warnings) > 0 || len(positive.matchers) == 0 || r.result.Sample == nil {
		return
	}
	events, runner := r.result.Sample(positive.selector()), program.NewRunner()
	if len(events) > 0 && !slices.ContainsFunc(events, func(e Event) bool { return !runner.Matches(e.Stream, e.Type, e.Data) }) {
		r.warn(fmt.Sprintf("In a sample of %s, the query's negations spare none. Check their values: != compares plain text, and case matters.",
			countEvents(int64(len(events)))))
	}
}

// excludesValues is true for user!="ada", and false for user!~".+", which asks for the events without the label.
func excludesValues(c *syntax.Comparison) bool {
	return c.String != nil && isNegated(c.Operator.Value) && holdsFor(c, "") && holdsFor(c, "any value")
}

// hasAnywhere reports whether an event has a label as a field, as metadata, or in its stream's name.
func (s *sample) hasAnywhere(label string) bool {
	_, isField := s.byName[label]
	return isField || label == "detected_level" || slices.ContainsFunc(s.events, func(e Event) bool {
		pushed, _ := labelset.AppendLabels(nil, e.Stream)
		return labelset.Value(pushed, label) != nil
	})
}

// innerAnchor is an unescaped $ before a letter or a digit, as in a password.
var innerAnchor = regexp.MustCompile(`[^\\\[]\$+[A-Za-z0-9]`)

func (r *review) checkEmptyLineFilter(s *scan, f *syntax.LineFilter) {
	for _, l := range f.Strings {
		p, value := patternOf(f.Operator, &l.String, false), valueOf(&l.String)
		isOutsideLine := func(field logql.Field) bool { return field.Parser == "" && p.Match([]byte(field.Value)) }
		switch {
		case isNegated(f.Operator) && matchesAnyLine(p):
			r.warnEvident("A negated line filter has an empty text or alternative, as after an unset variable, so it passes no line.")
		case isNegated(f.Operator):
		case isRegexp(f.Operator) && innerAnchor.MatchString(value):
			r.warnEvident(fmt.Sprintf("In the regular expression %s, $ is the end of the line, so nothing can follow it. For a plain text, use |=.", r.clip(l.String.Value)))
		case s.onLabels != nil && r.sampleHas(s, isOutsideLine):
			r.warn(`The text of a line filter is in a label or in structured metadata, which a selector on labels does not count as the line. For a label, use a label filter. For metadata, add --metadata.`)
		case !isRegexp(f.Operator) && wildcard.MatchString(value):
			r.warn(fmt.Sprintf("The line filter %s looks for plain text, also for its | or *. For a regular expression, use |~.", r.clip(l.String.Value)))
		case !isRegexp(f.Operator) && r.sampleResembles(s, value):
			r.warn(fmt.Sprintf(`An event has the text %s in another case, or without the white space at its ends. To ignore case, write |~ "(?i)text".`, r.clip(l.String.Value)))
		}
	}
}

func (r *review) checkCaseOfValue(s *scan, u use) {
	if u.place != inFilter || u.comparison.String == nil || u.comparison.Operator.Value != "=" {
		return
	}
	value := valueOf(u.comparison.String)
	if r.sampleHas(s, func(f logql.Field) bool {
		return f.Name == u.label && f.Value != value && strings.EqualFold(f.Value, value)
	}) {
		r.warn(fmt.Sprintf(`An event has the value %s in another case. To ignore case, write =~"(?i)text".`, r.clip(u.comparison.String.Value)))
	}
}

// checkLogfmt is for a selector on names, after whose logfmt no use of a label is judged.
func (r *review) checkLogfmt(s *scan) {
	events := r.sampleFor(s, use{})
	if events == nil || len(events.fields) == 0 {
		return
	}
	if !slices.ContainsFunc(events.fields, func(fields []logql.Field) bool { return len(fields) == 0 }) {
		r.warn(fmt.Sprintf("In a sample of %s, every line is a JSON object, which logfmt cannot read. Use | json.", countEvents(int64(len(events.events)))))
	}
}

// sampleResembles reports whether an event lacks a text only by its case or by the white space at its ends.
func (r *review) sampleResembles(s *scan, text string) bool {
	events := r.sampleFor(s, use{})
	plain := bytes.ToLower([]byte(strings.TrimSpace(text)))
	return events != nil && len(plain) > 0 && slices.ContainsFunc(events.events, func(e Event) bool {
		return !bytes.Contains(e.Data, []byte(text)) && bytes.Contains(bytes.ToLower(e.Data), plain)
	})
}

func (r *review) sampleHas(s *scan, wanted func(logql.Field) bool) bool {
	events := r.sampleFor(s, use{})
	return events != nil && slices.ContainsFunc(events.fields, func(fields []logql.Field) bool { return slices.ContainsFunc(fields, wanted) })
}
