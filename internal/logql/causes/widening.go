package causes

import (
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/pattern"
	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the mistakes that make a query match more than it seems to, which an erasure refuses
// (ADR 94). The query of an erasure is a secret, so the messages are constants. Each gives a spelling
// that is accepted.

const (
	ignoredMatcher = `the selector requires no pushed label, so it ignores this matcher, and selects ordinary streams too. ` +
		`If a variable was empty, give its value. For pushed lines, require a label, as in {namespace=~".+", namespace!="prod"}. For all streams, write {stream=~".+"}`
	ambiguousStream = `here stream is the name of a stream, and not the pushed label, so the matcher spares no pushed line. ` +
		`For the label, require another one too, as in {namespace=~".+", stream!="stderr"}. For the name, write {stream=~".+"} | stream!="stderr"`
	ambiguousType = `here type is the type of an event in any stream, and not a pushed label. ` +
		`For the label, require another one too, as in {namespace=~".+", type!="audit"}. For the event's type, write {stream=~".+", type!="audit"}`
	emptyValue = `the value is empty, or matches the empty text, as after an unset variable. ` +
		`Give the value. For any value, write =~".+". For events without the label, write !~".+"`
	emptyPart = `the regular expression has an empty group or alternative, or a wildcard with nothing beside it, as after an unset variable. ` +
		`Give the missing text. For an optional part, write (text)?, and for any text, a single .*`
	openLineFilter = `a filter of the query matches every line, as an empty text or an empty alternative does: give the text, or remove the filter`
	onlySpaces     = `the text of this line filter has only spaces, as after unset variables. Give the text. For a space itself, write |~ "[ ]"`
	unexpanded     = `the value has a variable that the shell has not replaced, so the filter spares nothing. ` +
		`Give the value. For a dollar sign, write \x24 in double quotes, or [$] in a regular expression`
	literalWildcard = `the *, .+ or | in this value is a plain character, so the comparison spares less than it seems to. ` +
		`For a prefix, write !~"keep-.*", and for several values, !~"ada|bob". For the character itself, write !~"keep-[*]"`
	absentLabel = `no stage gives this label a value, so the filter passes every event. ` +
		`Put the label's parser before the filter, as in | json | user!="ada", and do not drop the label`
	blankLine = `line_format has used a label that no stage gives a value, so this filter passes every event. ` +
		`Put the label's parser before line_format, as in | json, or require the label there, as in | msg=~".+"`
)

var doubts = map[string]string{
	logql.DoubtNoParser: `a label filter passes events only because no parser has extracted its label. For a field of the line, put | json or | logfmt before the filter, whichever reads the line. ` +
		`To spare the events without the label, write | user=~".+" | user!="ada". To erase them too, write | user!~".+" or user!="ada", after the parser if the line has that field`,
	logql.DoubtNoStreamLabel: `a matcher of the selector spares nothing, because its label is structured metadata or a field of the line, and no label of the stream. ` +
		`Move the matcher behind the selector, as in | user!="ada" for metadata, or | json | user!="ada" for a field. To spare the streams without the label, add user=~".+" to the selector`,
	logql.DoubtPushedLabel: `a comparison spares nothing, because its label is a pushed label, which a selector on stream or type does not see. ` +
		`Select by labels, as in {namespace=~".+", namespace!="prod"}`,
	logql.DoubtShadowedType: `type is the event's own type, so the comparison does not spare an event whose field type has that value. ` +
		`For the field, write | json | type_extracted!="audit". For the event's type, name those to erase, as in | type=~"click|view", or | type!~".+" for none`,
}

// ExplainDoubt returns the refusal for a result of logql.Runner.Doubt, or "" for any other text.
func ExplainDoubt(doubt string) string { return doubts[doubt] }

// CheckErasure returns an error for the first mistake that widens a log query. The error is a *logql.Error,
// and quotes nothing of the query.
func CheckErasure(program *logql.Program) error {
	selector, suffixes, err := partsOf(program)
	if err != nil {
		return err
	}
	if err := checkMatchers(selector, program.OnLabels()); err != nil {
		return err
	}
	labels := labelFlow{onLabels: program.OnLabels(), open: program.OnLabels(), set: map[string]bool{}}
	for _, m := range selector.Matchers {
		labels.require(m)
	}
	for _, s := range suffixes {
		if s.LineFilter != nil {
			err = checkLineFilter(s.LineFilter, labels.blankLine)
		} else {
			err = labels.pass(s.Stage)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// partsOf returns the syntax of a log query, without its parentheses.
func partsOf(program *logql.Program) (*syntax.Selector, []*syntax.Suffix, error) {
	tree, err := syntax.Parse(program.Text())
	if err != nil {
		return nil, nil, err
	}
	operand := tree.First
	for operand.Group != nil { // the planner refuses a stage after a parenthesis
		operand = operand.Group.First
	}
	return operand.Selector, operand.Suffixes, nil
}

func refusal(at syntax.Token, message string) error { return syntax.Errorf(at.Pos, "%s", message) }

func isNegated(operator string) bool { return operator[0] == '!' }

func isRegexp(operator string) bool { return strings.HasSuffix(operator, "~") }

// patternOf returns what a string matches. The planner has accepted the string.
func patternOf(operator string, t *syntax.Token, whole bool) *pattern.Pattern {
	if isRegexp(operator) {
		if p, err := pattern.Regexp(valueOf(t), whole, math.MaxInt32); err == nil {
			return p
		}
	}
	return pattern.Literal(valueOf(t), whole)
}

// holdsFor reports whether a comparison with a string is true for a value.
func holdsFor(c *syntax.Comparison, value string) bool {
	return patternOf(c.Operator.Value, c.String, true).Match([]byte(value)) != isNegated(c.Operator.Value)
}

func checkMatchers(selector *syntax.Selector, onLabels bool) error {
	namesStreams := slices.ContainsFunc(selector.Matchers, func(m *syntax.Comparison) bool { return m.Name.Value == "stream" })
	for _, m := range selector.Matchers {
		if isRegexp(m.Operator.Value) && hasEmptyPart(valueOf(m.String)) && !onLabels && !isEventLabel(m.Name.Value) {
			return refusal(m.Name, emptyPart) // which is why the selector requires no label
		}
		if !onLabels && !isEventLabel(m.Name.Value) {
			return refusal(m.Name, ignoredMatcher)
		}
		if err := checkValue(m); err != nil {
			return err
		}
		switch {
		case onLabels, !isNegated(m.Operator.Value):
		case m.Name.Value == "stream" && excludesContainerOutput(m):
			return refusal(m.Name, ambiguousStream)
		case m.Name.Value == "type" && !namesStreams:
			return refusal(m.Name, ambiguousType)
		}
	}
	return nil
}

func excludesContainerOutput(m *syntax.Comparison) bool {
	excluded := patternOf(m.Operator.Value, m.String, true).Exact()
	return slices.Contains(excluded, "stdout") || slices.Contains(excluded, "stderr")
}

var (
	// variable is $NAME or ${NAME} at the start of a string's source.
	variable = regexp.MustCompile(`^.\$\{?[A-Za-z_]`)
	// innerVariable is one in any place. A line may well have such a text, as in Foo$Bar, but a label seldom.
	innerVariable = regexp.MustCompile(`[^\\]\$\{?[A-Za-z_]`)
	wildcard      = regexp.MustCompile(`\*|\.\+|\|`)
)

// checkValue judges the string of a matcher or of a label filter.
func checkValue(c *syntax.Comparison) error {
	operator, value := c.Operator.Value, valueOf(c.String)
	switch {
	case patternOf(operator, c.String, true).Match(nil):
		return refusal(c.Name, emptyValue)
	case isRegexp(operator) && hasEmptyPart(value):
		return refusal(c.Name, emptyPart)
	case isNegated(operator) && innerVariable.MatchString(c.String.Value):
		return refusal(c.Name, unexpanded)
	case operator == "!=" && wildcard.MatchString(value), operator == "!~" && isShellPattern(value):
		return refusal(c.Name, literalWildcard)
	}
	return nil
}

func isShellPattern(expr string) bool {
	return starredName.MatchString(expr) && !strings.HasSuffix(expr, ".*")
}

func checkLineFilter(f *syntax.LineFilter, blank bool) error {
	for _, l := range f.Strings {
		switch negated := isNegated(f.Operator); {
		case negated && blank:
			return refusal(l.String, blankLine)
		case negated && variable.MatchString(l.String.Value):
			return refusal(l.String, unexpanded)
		case negated: // an empty text only makes such a filter spare more
		case matchesAnyLine(patternOf(f.Operator, &l.String, false)):
			return refusal(l.String, openLineFilter)
		case strings.Trim(valueOf(&l.String), " ") == "":
			return refusal(l.String, onlySpaces)
		case isRegexp(f.Operator) && hasEmptyPart(valueOf(&l.String)):
			return refusal(l.String, emptyPart)
		}
	}
	return nil
}

// matchesAnyLine is true for "a|", ".+" and `\b\b`, and false for "^$", which asks for empty lines.
func matchesAnyLine(p *pattern.Pattern) bool {
	needsNoText := p.Match(nil) || (p.Match([]byte("q")) && p.Match([]byte("7")))
	return needsNoText && p.Match([]byte("Any line: 1"))
}

var (
	// regexpToken is quoted text, an escape, a class, flags, the start of a group, a wildcard, or a character.
	regexpToken = regexp.MustCompile(`(?s)\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\(\?[\w-]*\)|\(\?(?:P?<\w+>|[\w-]*:)|\.[*+]\??|.`)
	// emptyOutline finds (), (a|), .*.* and (a|.*) in the outline of an expression.
	emptyOutline = regexp.MustCompile(`[(|][|)]|\*\*|\|\*[|)]|\(\*\|`)
)

// hasEmptyPart reports whether a valid regular expression has a place from which a text seems to be missing.
// It reads the source, because the parser turns a|ab into a(|b).
func hasEmptyPart(expr string) bool {
	outline := []byte{'('}
	for _, token := range regexpToken.FindAllString(expr, -1) {
		switch {
		case token == `\Q\E`:
			return true
		case token[0] == '(' && strings.HasSuffix(token, ")"): // flags
		case token[0] == '(', token == ")", token == "|":
			outline = append(outline, token[0])
		case token[0] == '.' && len(token) > 1:
			outline = append(outline, '*')
		default:
			outline = append(outline, 'x')
		}
	}
	return emptyOutline.Match(append(outline, ')'))
}

// labelFlow follows which labels may have a value at a point of a pipeline.
type labelFlow struct {
	onLabels  bool
	open      bool            // a label that is not in set may have a value
	set       map[string]bool // whether the stages leave a label a value
	parsed    bool
	blankLine bool // line_format has used a label without a value
}

func (l *labelFlow) mayHave(label string) bool {
	if has, known := l.set[label]; known {
		return has
	}
	return l.open || label == "detected_level" || (!l.onLabels && isEventLabel(label))
}

// require notes the label of a comparison that all remaining events have passed.
func (l *labelFlow) require(c *syntax.Comparison) {
	if c != nil && c.String != nil && !holdsFor(c, "") {
		l.set[c.Name.Value] = true
	}
}

// captureName is a name in the stage pattern or regexp.
var captureName = regexp.MustCompile(`<(\w+)>`)

// pass checks a stage, and notes what it does to the labels.
func (l *labelFlow) pass(s *syntax.Stage) error {
	switch {
	case s.JSON:
		l.extract(s.Paths)
	case s.Logfmt != nil:
		l.extract(s.Logfmt.Keys)
	case s.Pattern != nil, s.Regexp != nil:
		for _, match := range captureName.FindAllStringSubmatch(valueOf(s.Pattern)+valueOf(s.Regexp), -1) {
			l.addField(match[1])
		}
	case s.Drop != nil:
		for _, choice := range s.Drop {
			l.set[choice.Name.Value] = choice.String != nil && l.mayHave(choice.Name.Value)
		}
	case s.Keep != nil:
		l.keep(s.Keep)
	case s.LabelFormat != nil:
		l.assign(s.LabelFormat)
	case s.LineFormat != nil:
		l.blankLine = l.blankLine || l.lacksInput(s.LineFormat)
	case s.Filter != nil:
		if err := l.checkFilter(s.Filter); err != nil {
			return err
		}
		if len(s.Filter.Rest) == 0 {
			l.require(s.Filter.First.Comparison)
		}
	}
	return nil
}

func (l *labelFlow) extract(parameters []*syntax.Extraction) {
	if len(parameters) == 0 && !l.blankLine {
		l.open, l.parsed = true, true
		maps.DeleteFunc(l.set, func(_ string, has bool) bool { return !has })
	}
	for _, p := range parameters {
		l.addField(p.Name.Value)
	}
}

func (l *labelFlow) addField(name string) {
	if !l.blankLine {
		l.set[name], l.set[name+extractedSuffix] = true, true
	}
}

func (l *labelFlow) keep(choices []*syntax.Choice) {
	kept := map[string]bool{"stream": false, "type": false, "detected_level": false}
	for _, choice := range choices {
		kept[choice.Name.Value] = l.mayHave(choice.Name.Value)
	}
	l.open, l.set = false, kept
}

// assign reads all right sides before it changes a label, as label_format does.
func (l *labelFlow) assign(assignments []*syntax.Assignment) {
	next := maps.Clone(l.set)
	for _, a := range assignments {
		if a.Source != nil {
			next[a.Source.Value] = false
		}
	}
	for _, a := range assignments {
		if a.Source != nil {
			next[a.Name.Value] = l.isInput(a.Source.Value)
		} else {
			next[a.Name.Value] = !l.lacksInput(a.Template)
		}
	}
	l.set = next
}

// isInput is mayHave for the input of a stage that formats. logql.Runner.Doubt cannot see through such a
// stage, so a pushed label counts only if the query has required it.
func (l *labelFlow) isInput(label string) bool {
	mayBeUnparsed := l.onLabels && !l.parsed && !l.set[label] && label != "detected_level"
	return strings.HasPrefix(label, "__") || (l.mayHave(label) && !mayBeUnparsed)
}

func (l *labelFlow) lacksInput(template *syntax.Token) bool {
	if rebindsDot.MatchString(valueOf(template)) {
		return false
	}
	return slices.ContainsFunc(placeholder.FindAllStringSubmatch(valueOf(template), -1), func(match []string) bool { return !l.isInput(match[1]) })
}

func (l *labelFlow) checkFilter(f *syntax.Filter) error {
	conditions := []*syntax.Condition{f.First}
	for _, joined := range f.Rest {
		conditions = append(conditions, joined.Condition)
	}
	for _, c := range conditions {
		var err error
		if c.Group != nil {
			err = l.checkFilter(c.Group)
		} else {
			err = l.checkComparison(c.Comparison)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkComparison accepts any comparison with a number, which is false without the label.
func (l *labelFlow) checkComparison(c *syntax.Comparison) error {
	label := c.Name.Value
	if c.String == nil || label == logql.ErrorLabel || label == "__error_details__" {
		return nil
	}
	if err := checkValue(c); err != nil {
		return err
	}
	isEventID := label == "id" && !l.onLabels && looksLikeEventIDs(c)
	if !l.mayHave(label) && !isEventID && holdsFor(c, "") {
		return refusal(c.Name, absentLabel)
	}
	return nil
}

// looksLikeEventIDs is false for id!="550" and id!~"550|551", which must mean a field.
func looksLikeEventIDs(c *syntax.Comparison) bool {
	return !slices.ContainsFunc(patternOf(c.Operator.Value, c.String, true).Exact(), func(id string) bool { return !timeUUID.MatchString(id) })
}
