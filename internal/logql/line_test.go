package logql

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// spell writes a text as the content of a JSON string, with any of the spellings of each character.
func spell(t *rapid.T, text string) string {
	short := map[rune]string{'"': `\"`, '\\': `\\`, '/': `\/`, '\n': `\n`, '\t': `\t`}
	var out strings.Builder
	for _, r := range text {
		var long string
		for _, unit := range utf16.AppendRune(nil, r) {
			long += fmt.Sprintf(rapid.SampledFrom([]string{`\u%04x`, `\u%04X`}).Draw(t, "case"), unit)
		}
		spellings := []string{long}
		if short[r] != "" {
			spellings = append(spellings, short[r])
		}
		if short[r] == "" || r == '/' {
			spellings = append(spellings, string(r), string(r))
		}
		out.WriteString(rapid.SampledFrom(spellings).Draw(t, "spelling"))
	}
	return out.String()
}

func TestLineFiltersSeeTheLineAndItsDecodedText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOfN(rapid.RuneFrom([]rune("nu0aÜü\"\\/\n\t<😀")), 0, 8, -1).Draw(t, "text")
		stored, decoded := spell(t, text), text
		data, line := `"`+stored+`"`, decoded
		if rapid.Bool().Draw(t, "object") {
			stored, decoded = `{"a":"`+stored+`"}`, `{"a":"`+decoded+`"}`
			data, line = stored, stored
		}
		source := []rune(rapid.SampledFrom([]string{stored, decoded, `nü\<"`}).Draw(t, "source"))
		from := rapid.IntRange(0, len(source)).Draw(t, "from")
		needle := string(source[from:rapid.IntRange(from, len(source)).Draw(t, "to")])
		expression := fmt.Sprintf(rapid.SampledFrom([]string{"(?i)%s", "^%s", "%s$", "%s.+"}).Draw(t, "form"), regexp.QuoteMeta(needle))

		for _, f := range []struct {
			with, without, argument string
			matches                 func(string) bool
		}{
			{"|=", "!=", needle, func(form string) bool { return strings.Contains(form, needle) }},
			{"|~", "!~", expression, regexp.MustCompile(expression).MatchString},
		} {
			found := f.matches(line) || f.matches(decoded)
			for operator, want := range map[string]bool{f.with: found, f.without: !found} {
				q, err := Parse(`{stream="s"} ` + operator + Quote(f.argument))
				if err != nil {
					t.Fatal(err)
				}
				r := q.Programs()[0].NewRunner()
				entry, got := r.Entry([]byte("s"), nil, []byte(data))
				if got != want || r.Candidate(nil, []byte(data)) != want || got && entry.Line != line {
					t.Fatalf("%s %q on %s: got %v and the line %q", operator, f.argument, data, got, entry.Line)
				}
			}
		}
	})
}

func TestNoFilterMatchesHowDunlinSpellsAPushedLine(t *testing.T) {
	const colored = "\x1b[31mERROR\tool"
	for _, c := range []struct {
		line, metadata, text string
		has                  bool
	}{
		{colored, "", "001", false},
		{colored, "", "tool", false},
		{colored, "", "\x1b[31m", true},
		{colored, "x", "001", false},
		{colored, "x", "tool", false},
		{colored, "x", "ERROR\tool", true},
		{"plain", colored, "001", false},
		{`{"a":1}`, colored, "001", false},
		{`{"a":"\u001b"}`, colored, "001", true}, // the sender has written this escape
		{`{"a":"\u001b"}`, colored, "tool", false},
		{`account 001`, colored, "001", true},
	} {
		var metadata []labelset.Label
		if c.metadata != "" {
			metadata = []labelset.Label{{Name: "note", Value: c.metadata}}
		}
		data := labelset.AppendData(nil, []byte(c.line), metadata)
		for _, selector := range []string{`{stream=~".+"}`, `{namespace="shop"}`} {
			for operator, want := range map[string]bool{" |= ": c.has, " != ": !c.has} {
				text := selector + operator + Quote(c.text)
				q, err := Parse(text)
				if err != nil {
					t.Fatal(err)
				}
				for _, p := range []*Program{q.Programs()[0], erasureOf(t, text)} {
					if got := p.NewRunner().Matches([]byte(erasedStream), nil, data); got != want {
						t.Errorf("%s on %s: got %t, as an erasure: %t", text, data, got, p.erases)
					}
				}
			}
		}
	}
}
