package logql

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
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

func TestLineFiltersSeeStoredAndDecodedText(t *testing.T) {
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
			for rules, found := range map[Rules]bool{Rules1: f.matches(line), Rules2: f.matches(stored) || f.matches(decoded)} {
				for operator, want := range map[string]bool{f.with: found, f.without: !found} {
					q, err := rules.Parse(`{stream="s"} ` + operator + Quote(f.argument))
					if err != nil {
						t.Fatal(err)
					}
					r := q.Programs()[0].NewRunner()
					entry, got := r.Entry([]byte("s"), nil, []byte(data))
					if got != want || r.Candidate(nil, []byte(data)) != want || got && entry.Line != line {
						t.Fatalf("Rules%d: %s %q on %s: got %v and the line %q", rules+1, operator, f.argument, data, got, entry.Line)
					}
				}
			}
		}
	})
}

// BenchmarkEventsWithoutEscapes compares the rules on the same events, as a replica runs them.
// Batches alternate, and the fastest of each counts, so other load on the machine has little effect.
func BenchmarkEventsWithoutEscapes(b *testing.B) {
	logs := eventgen.Grouped(1)
	var events []testEvent
	for n := int64(0); len(events) < 500; n++ {
		data, typ := logs.AppendData(nil, n)
		if !bytes.Contains(data, []byte(`\`)) {
			events = append(events, testEvent{stream: []byte("s"), typ: []byte(typ), data: data})
		}
	}
	for _, c := range [][2]string{
		{"hit", `{stream="s"} |= "e"`},
		{"miss", `{stream="s"} |= "35b68519a190ac45"`},
		{"negated", `{stream="s"} != "35b68519a190ac45"`},
		{"folded", `{stream="s"} |~ "(?i)timeout"`},
		{"regexp", `{stream="s"} |~ "attempt [3-5] of \\d"`},
		{"level", `{detected_level="error"}`},
	} {
		b.Run(c[0], func(b *testing.B) {
			var runners [NewestRules + 1]*Runner
			var fastest [NewestRules + 1]time.Duration
			for rules := range runners {
				q, err := Rules(rules).Parse(c[1])
				if err != nil {
					b.Fatal(err)
				}
				runners[rules], fastest[rules] = q.Programs()[0].NewRunner(), time.Hour
			}
			for b.Loop() {
				for rules, r := range runners {
					start := time.Now()
					for i := range events {
						e := &events[i]
						_ = r.Candidate(e.typ, e.data) && r.Matches(e.stream, e.typ, e.data)
					}
					fastest[rules] = min(fastest[rules], time.Since(start))
				}
			}
			b.ReportMetric(float64(fastest[Rules1])/float64(len(events)), "rules1-ns/event")
			b.ReportMetric(float64(fastest[Rules2])/float64(len(events)), "rules2-ns/event")
		})
	}
}
