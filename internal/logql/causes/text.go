package causes

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/dunlindb/dunlin/internal/logql/syntax"
)

// This file has the causes that the text of a query shows.

func (r *review) checkSelector(s *scan) {
	if s.onLabels != nil {
		r.checkPushedSelector(s)
		return
	}
	for _, m := range s.matchers {
		switch {
		case !isEventLabel(m.Name.Value):
			r.warnEvident(r.unknownLabel(m))
		case m.Name.Value == "stream" && s.empty:
			r.warn(r.containerOutput(m))
		case m.Name.Value == "type" && s.empty:
			r.checkPushedType(s, m)
		case m.Name.Value == "detected_level" && m.Operator.Value == "=" && s.empty:
			r.checkSpelling(valueOf(m.String))
		}
	}
}

// checkSpelling is for a level that loggers also write another way. It is silent on "error", for
// which an empty result is good news.
func (r *review) checkSpelling(level string) {
	const warnOrWarning = `Levels are in lower case, and keep their logger's spelling. For both warn and warning, write detected_level=~"warn.*".`
	lower := strings.ToLower(level)
	isWarning := lower == "warn" || lower == "warning"
	switch {
	case isWarning && lower == level:
		r.warn(warnOrWarning)
	case isWarning:
		r.warnEvident(warnOrWarning)
	case lower != level:
		r.warnEvident(fmt.Sprintf("Levels are in lower case: write detected_level=%q.", r.clip(lower)))
	}
}

// unknownLabel is for a selector on names. Such a matcher holds for every stream.
func (q quoting) unknownLabel(m *syntax.Comparison) string {
	label := q.clip(m.Name.Value)
	return fmt.Sprintf(`The label %s is empty in every event, because the selector requires no pushed label. For pushed lines, add one, such as service_name=~".+". %s`, label, q.ordinaryRemedy(m))
}

// ordinaryRemedy says what a matcher may mean for events that were not pushed.
func (q quoting) ordinaryRemedy(m *syntax.Comparison) string {
	switch m.Name.Value {
	case "service_name":
		return fmt.Sprintf("A service that sends OTLP to /v1/logs is a stream: write stream%s.", q.clip(m.Operator.Value+m.String.Value))
	case "id":
		return fmt.Sprintf("For an event's id, write | %s after the selector.", q.clip(textOf(m)))
	}
	return fmt.Sprintf(`For a field of an ordinary event, write {stream=~".+"} | json | %s.`, q.clip(textOf(m)))
}

var (
	escapeNames = map[byte]string{
		'a': "a bell", 'b': "a backspace", 'f': "a form feed", 'v': "a vertical tab",
		't': "a tab", 'n': "a line break", 'r': "a carriage return",
	}
	escape      = regexp.MustCompile(`\\.`)
	windowsPath = regexp.MustCompile(`\b[A-Za-z]:\\[a-z]`)
)

func (r *review) checkStrings(s *scan) {
	for _, l := range s.literals {
		isPath := windowsPath.MatchString(l.source) || l.isPattern && windowsPath.MatchString(l.value)
		if isPath && l.isPattern {
			r.warn(fmt.Sprintf("In the regular expression %s, a backslash starts an escape. For a path, use backquotes and double each backslash, as in `C:\\\\temp`.", r.clip(l.source)))
			continue
		}
		// People do search for tabs and line breaks, and a regular expression reads those escapes alike.
		if rare := r.controlEscape(l.source, "abfv"); rare != "" {
			r.warnEvident(rare)
		} else if isPath || (s.empty && !l.isPattern) {
			r.warn(r.controlEscape(l.source, "tnr"))
		}
	}
}

// controlEscape explains the first escape of a string whose letter is among the suspects.
func (q quoting) controlEscape(source, suspects string) string {
	if source[0] != '"' {
		return ""
	}
	for _, found := range escape.FindAllString(source, -1) {
		switch letter := found[1]; {
		case strings.IndexByte(suspects, letter) < 0:
		case q == redacted: // the letter is a part of the text
			return "In double quotes, a backslash starts an escape, such as that of a tab. To keep the backslash, use backquotes."
		default:
			return fmt.Sprintf("In double quotes, the escape %s is %s. To keep the backslash, use backquotes: `%s`.",
				found, escapeNames[letter], q.clip(source[1:len(source)-1]))
		}
	}
	return ""
}

func (r *review) checkUse(s *scan, u use) {
	label := r.clip(u.label)
	if u.label == "id" && u.origin != fromPushed && u.place == inFilter && mayBeEventID(u.comparison) {
		return // without a field of that name, the filter is on the event's id
	}
	warnEmpty := r.warnEvident
	if !s.alone && (u.place == inGrouping || u.place == inInnerGrouping) { // the label may be meant for another scan
		warnEmpty = r.warn
	}
	switch u.origin {
	case missingJSON:
		warnEmpty(fmt.Sprintf("The label %s is always empty, because no json stage precedes its use. For a field of the data, add | json after the selector.", label))
	case missingFromJSON:
		warnEmpty(fmt.Sprintf("The label %s is always empty, because json with parameters extracts only those. Add %[1]s to the parameters.", label))
	case removed:
		warnEmpty(fmt.Sprintf("The label %s is always empty, because drop or keep has removed it.", label))
	case lostByUnwrap:
		if !s.empty && len(r.result.Series) > 0 && r.result.lacks(u.label) {
			r.warn(fmt.Sprintf("The series have lost the label %s, because it is unwrapped. To group by it, extract the field again under another name, and unwrap that.", label))
		}
	}
	if u.place == inFilter && s.empty && u.comparison.String != nil {
		r.warn(r.starredPrefix(u.comparison)) // not evident: a field such as a route may well end in a star
		r.checkLevelFilter(s, u.comparison)
	}
}

// checkLevelFilter finds a label filter that requires a level which no event can have.
func (r *review) checkLevelFilter(s *scan, c *syntax.Comparison) {
	if c.Name.Value != "detected_level" || c.Operator.Value != "=" {
		return
	}
	if level := valueOf(c.String); s.onLabels != nil {
		r.warnEvident(r.unknownLevel(level))
	} else if level != strings.ToLower(level) {
		r.checkSpelling(level)
	}
}

// mayBeEventID is false for id="550", which must mean a field.
func mayBeEventID(c *syntax.Comparison) bool {
	if c.String == nil {
		return false
	}
	value := valueOf(c.String)
	return value == "" || strings.Contains(c.Operator.Value, "~") || timeUUID.MatchString(value)
}
