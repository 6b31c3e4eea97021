package logql

import (
	"net/url"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// Rules is a version of the language: what is accepted, and which events match and count.
//
// Replicas that disagree on a match never agree on a digest. So the node that receives a query
// chooses the rules once, by the cluster's feature level, and each program carries that choice to
// the replicas. A replica never looks at its own level, which may rise during the query.
type Rules uint8

// The versions of the language.
const (
	// Rules1 is the language of release 0.4.
	Rules1 Rules = iota
	// Rules2 needs schema.FeatureQueryRules2. Line filters decode escapes, more events have a
	// level, keywords may be in any case, and selectors know tenants and pushed labels.
	Rules2
	// Rules3 needs schema.FeatureQueryRules3. A metric on labels counts a line by its nanosecond, a
	// selector finds the labels of an overflow, colliding names get a suffix, a keyword may be a
	// label, a value of logfmt may contain =, and trc is a level.
	Rules3

	// NewestRules accept every query that older rules accept.
	NewestRules = Rules3
)

// prefixes start the encoding of a program from Rules2 on. The escaped tenant and a space follow.
// No query can start with @, so a release without these rules refuses the program, and cannot run
// it under its own rules.
var prefixes = [...]string{Rules2: "@2", Rules3: "@3"}

// Rules returns the rules under which the query was parsed.
func (q *Query) Rules() Rules { return q.rules }

// Rules returns the rules under which the program runs.
func (p *Program) Rules() Rules { return p.rules }

// Encode returns the text from which Compile makes the same program, with the same rules and tenant.
func (p *Program) Encode() string {
	if p.rules == Rules1 {
		return p.text
	}
	return prefixes[p.rules] + url.QueryEscape(p.tenant) + " " + p.text
}

// decode is the inverse of Program.Encode.
func decode(encoded string) (rules Rules, tenant, text string, err error) {
	for rules = Rules2; rules <= NewestRules; rules++ {
		if rest, found := strings.CutPrefix(encoded, prefixes[rules]); found {
			escaped, text, _ := strings.Cut(rest, " ")
			tenant, err = url.QueryUnescape(escaped)
			return rules, tenant, text, err
		}
	}
	return Rules1, "", encoded, nil
}

// checkKeywords refuses the uses of keywords that the parser accepts, but the release of these rules does not.
func (r Rules) checkKeywords(text string) error {
	if r >= Rules3 {
		return nil
	}
	if t, found := syntax.FirstKeywordAsLabel(text); found {
		advice := `copy the label with | label_format %[1]s_="{{.%[1]s}}"`
		if r == Rules1 {
			advice = `rename the field with | json %[1]s_="%[1]s"`
		}
		return syntax.Errorf(t.Pos, "%s is a keyword, and cannot be a label until all nodes are upgraded: "+advice, t.Value)
	}
	if r >= Rules2 {
		return nil
	}
	if t, found := syntax.FirstCapitalized(text); found {
		return syntax.Errorf(t.Pos, "%s must be in lower case until all nodes are upgraded: write %s", t.Value, strings.ToLower(t.Value))
	}
	return nil
}
