package logql

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

var captureExamples = []struct{ expression, line, want string }{
	{`<a> <b>`, `1 2 3`, `a=1|b=2 3`},
	{`<a> <_> <b> <_>`, `1 2 3 4 5`, `a=1|b=3`},
	{`at <a>.`, `at 1.2.`, `a=1`},
	{`at <a>`, ` at 1`, ``},
	{`<_>at <a>`, ` at 1`, `a=1`},
	{`<_>at <a>`, `none`, ``},
	{`<a>, <b>; <c>`, `1, 2, 3`, `a=1|b=2, 3`},
	{`<a>,<b>,<c>`, `,,`, `a=|b=|c=`},
	{`<<a>> <1> <b c> → <_d>`, `<x> <1> <b c> → é`, `a=x|_d=é`},
	{``, ``, `it captures nothing`},
	{`<_> x`, ``, `it captures nothing`},
	{`<a><_>`, ``, `nothing separates <a> from <_>`},
	{`<a> <a>`, ``, `it has <a> twice`},
}

func matchCaptures(e *captureExpression, line string) string {
	var parts []string
	for i, text := range e.Match([]byte(line)) {
		parts = append(parts, e.Names()[i]+"="+string(text))
	}
	return strings.Join(parts, "|")
}

func TestCaptureExamples(t *testing.T) {
	for _, c := range captureExamples {
		var got string
		if e, err := parseCaptures(c.expression); err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		} else {
			got = matchCaptures(e, c.line)
		}
		if got != c.want {
			t.Errorf("%s on %q: got %q, want %q", c.expression, c.line, got, c.want)
		}
	}
}

// FuzzCaptures compares an expression with the regular expression that means the same.
func FuzzCaptures(f *testing.F) {
	for _, c := range captureExamples {
		f.Add(c.expression, c.line)
	}
	f.Fuzz(func(t *testing.T, expression, line string) {
		e, err := parseCaptures(expression)
		if err != nil {
			return
		}
		got := matchCaptures(e, line)
		if !utf8.ValidString(expression) || !utf8.ValidString(line) || len(e.captures) > 100 {
			return
		}
		// <a>-<b>. becomes ^(?P<a>.*?)(?:-(?P<b>.*?)(?:\.|$)|$)
		source := "(?s)^" + regexp.QuoteMeta(string(e.prefix))
		for i, written := range capturePlaceholder().FindAllString(expression, -1) {
			source += "(?P" + written + ".*?)(?:" + regexp.QuoteMeta(string(e.captures[i].until))
			if len(e.captures[i].until) == 0 {
				source += "$"
			}
		}
		re := regexp.MustCompile(source + strings.Repeat("|$)", len(e.captures)))
		var want []string
		at := re.FindStringSubmatchIndex(line)
		for i, name := range re.SubexpNames() {
			if at != nil && i > 0 && name != "_" && at[2*i] >= 0 {
				want = append(want, name+"="+line[at[2*i]:at[2*i+1]])
			}
		}
		if got != strings.Join(want, "|") {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}
