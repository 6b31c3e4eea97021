package causes

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the mistakes in the values of matchers, which are alike for all labels.

var (
	// starredName is a plain name and a star, as in a shell pattern.
	starredName = regexp.MustCompile(`^([\pL\pN_/:. -]*)\*$`)
	// starredPath has a star for one of its parts.
	starredPath = regexp.MustCompile(`^[\pL\pN_/:. -]*/\*[\pL\pN_/:. *-]*$`)
	// onlyVariable is $NAME or ${NAME} as a string's source. A name such as $SYS/broker is none.
	onlyVariable = regexp.MustCompile(`^.\$(\w+|\{[\w:]+\}).$`)
)

// checkMatchers judges an exclusion also if the scan has matched, since such a mistake adds events.
func (r *review) checkMatchers(s *scan) {
	for _, m := range s.matchers {
		if s.empty || isNegated(m.Operator.Value) {
			r.warnEvident(r.wrongValue(m))
		}
	}
	if s.empty {
		r.warnEvident(r.contradiction(s.matchers))
	}
}

func (q quoting) wrongValue(m *syntax.Comparison) string {
	operator, value := m.Operator.Value, valueOf(m.String)
	var other string
	switch {
	case onlyVariable.MatchString(m.String.Value):
		other = fmt.Sprintf(`The matcher %s has a variable that nothing has replaced: give its value. For a dollar sign, write \x24 in double quotes.`, q.clip(textOf(m)))
	case isRegexp(operator) && starredPath.MatchString(value):
		other = fmt.Sprintf("In the regular expression of %s, * repeats the character before it. For any text, write .* in its place.", q.clip(textOf(m)))
	case !isRegexp(operator) && wildcard.MatchString(value):
		other = fmt.Sprintf("The matcher %s compares plain text, also for its *, .+ or |. For a regular expression, use %s~, and write [*] for the character itself.",
			q.clip(textOf(m)), operator[:1])
	}
	return cmp.Or(q.starredPrefix(m), other)
}

// starredPrefix is for a comparison with a string that has a shell's pattern for a prefix.
func (q quoting) starredPrefix(c *syntax.Comparison) string {
	match := starredName.FindStringSubmatch(valueOf(c.String))
	if match == nil {
		return ""
	}
	stem, dotted := strings.CutSuffix(match[1], ".")
	if dotted && isRegexp(c.Operator.Value) {
		return ""
	}
	verb, label := "select", c.Name.Value
	if isNegated(c.Operator.Value) {
		verb = "exclude"
	}
	if !isEventLabel(label) {
		label = q.clip(label)
	}
	return fmt.Sprintf("To %s a prefix, use a regular expression: %s%s~%q.", verb, label, c.Operator.Value[:1], q.clip(stem)+".*")
}

// contradiction finds two matchers that require different values of one label.
func (q quoting) contradiction(matchers []*syntax.Comparison) string {
	for _, required := range matchers {
		if required.Operator.Value != "=" {
			continue
		}
		refuses := func(m *syntax.Comparison) bool {
			return m.Name.Value == required.Name.Value && m.Operator.Value == "=" && valueOf(m.String) != valueOf(required.String)
		}
		if i := slices.IndexFunc(matchers, refuses); i >= 0 {
			return fmt.Sprintf(`No event can match both %s and %s. For either value, use one matcher with a regular expression, as in =~"a|b".`,
				q.clip(textOf(required)), q.clip(textOf(matchers[i])))
		}
	}
	return ""
}
