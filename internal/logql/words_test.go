package logql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/format/words"
)

// showWords prints a set as [a|b c], with ~ before a word in any case.
func showWords(set *words.Set) string {
	if set == nil {
		return "[]"
	}
	var groups []string
	for _, group := range set.Groups() {
		var texts []string
		for _, w := range group {
			texts = append(texts, map[bool]string{true: "~"}[w.Folded]+string(w.Text))
		}
		groups = append(groups, strings.Join(texts, "|"))
	}
	return fmt.Sprint(groups)
}

// hostile makes queries and events from so few texts that they often match.
type hostile struct {
	*rand.Rand
	texts []string
}

var hostileTexts = []string{
	"desk", "DESK", "des\u212a", "de\u017fk", "disk full", "müller", "abc", "error", "500", "true", "null", "1e3", "1000",
	`["abc"]`, `{"a":"abc"}`, `abc\def`, `\u0061bc`, `\x61bc`, "abc\ndef", `"abc"`, "ab\x1b[0mc", "x", "",
	"JSONParserErr", "a line is not a JSON object", "a label that is compared with a number is not a number",
	"00000000-0000-0000-0000-000000000000",
}

func (h hostile) of(choices ...string) string { return choices[h.IntN(len(choices))] }
func (h hostile) text() string                { return h.of(h.texts...) }

// quote returns a JSON string. Most have only the escapes that they need.
func (h hostile) quote(text string) string {
	escapes := h.IntN(3) == 0
	var out strings.Builder
	for _, r := range text {
		switch {
		case r < ' ' || escapes && h.IntN(len(text)) == 0:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&out, h.of(`\u%04x`, `\u%04X`), unit)
			}
		case r == '"' || r == '\\':
			out.WriteString(`\` + string(r))
		default:
			out.WriteRune(r)
		}
	}
	return `"` + out.String() + `"`
}

func (h hostile) value() string {
	text := h.text()
	if json.Valid([]byte(text)) && h.IntN(2) == 0 {
		return text
	}
	return h.quote(text)
}

func (h hostile) data() []byte {
	key := func() string { return h.of("a", "a", "b", "id", "type") }
	line := fmt.Sprintf(`{%q:%s,%q:%s}`, key(), h.value(), key(), h.value())
	switch h.IntN(6) {
	case 0, 1, 2:
		if h.IntN(2) == 0 {
			return []byte(line)
		}
	case 3:
		line = fmt.Sprintf(`%s=%s %s=%s`, key(), h.value(), key(), h.text())
	case 4:
		line = h.text()
	case 5: // metadata, whose names may collide, in any spelling
		return fmt.Appendf(nil, `[%s,{%s:%s,"b":%s}]`, h.of(line, h.quote(line)), h.quote(key()), h.value(), h.value())
	}
	return []byte(h.quote(line))
}

func (h hostile) expression() string {
	a, b := regexp.QuoteMeta(h.text()), regexp.QuoteMeta(h.text())
	form := h.of("%s|%s", "%s.*|%s", "%s|%s|", "(%s)?%s", "(%s)*.*(%s)+", "%s.*%s", "(?i:%s)|%s", "%[1]s", "%[1]s|.")
	return Quote(h.of("", "(?i)") + fmt.Sprintf(form, a, b))
}

func (h hostile) condition() string {
	label := h.of("a", "a", "a", "a", "b", "b", "id", "type", "stream", "type_extracted", "a_extracted", "detected_level", ErrorLabel, detailsLabel)
	switch h.IntN(8) {
	case 0:
		return label + h.of("!=", "!~") + Quote(regexp.QuoteMeta(h.text()))
	case 1:
		return label + h.of(">1", "=1000")
	case 2, 3:
		return label + "=~" + h.expression()
	}
	return label + "=" + Quote(h.text())
}

func (h hostile) parser() string {
	return h.of("| json", "| json", "| json", `| json a="b", b="a[0]"`, "| json a", "| logfmt", `| logfmt --strict a="b"`, `| pattern "<a>"`, `| regexp "(?P<a>.+)"`)
}

func (h hostile) stage() string {
	switch h.IntN(12) {
	case 0:
		return h.of("|=", "!=") + Quote(h.text()) + h.of("", " or "+Quote(h.text()))
	case 1:
		return h.of("|~", "|~", "!~") + h.expression()
	case 2:
		return h.parser()
	case 3:
		return h.of("| drop a", "| keep b", "| drop a="+Quote(h.text())) + " " + h.parser()
	case 4:
		return h.of("| decolorize", "| line_format "+Quote(h.text()), `| line_format "{{.type}}"`) + " " + h.parser()
	case 5:
		return h.of("| label_format a=type", "| label_format a="+Quote(h.text()))
	case 6:
		return "| " + h.condition() + h.of(" or ", " and ") + h.condition()
	}
	return "| " + h.condition()
}

func (h hostile) query() string {
	query := h.of(`{stream=~".+"}`, `{stream=~".+"}`, `{type=~".+"}`, `{app="x"}`) + h.of("", h.parser(), h.parser(), h.parser())
	for range h.IntN(3) {
		query += " " + h.stage()
	}
	return query + " " + h.of("| a="+Quote(h.text()), "| "+h.condition(), h.stage())
}

func TestMatchesAreCandidatesAndHaveTheWords(t *testing.T) {
	seeds := uint64(15_000)
	if testing.Short() {
		seeds /= 5
	}
	byFields, onLabels, excluded := 0, 0, 0
	for seed := range seeds {
		h := hostile{Rand: rand.New(rand.NewPCG(seed, 58))}
		first := h.IntN(len(hostileTexts))
		h.texts = []string{hostileTexts[first], hostileTexts[(first+1+h.IntN(2))%len(hostileTexts)], h.of(hostileTexts...)}
		query := h.query()
		q, err := Parse(query)
		if err != nil {
			continue
		}
		p := q.Programs()[0]
		labeled := h.IntN(3) == 0 // the stream has the label a
		p.AssumeAbsent(slices.DeleteFunc(p.SoughtLabels(), func(name string) bool { return labeled && name == "a" }))
		r, other, set := p.NewRunner(), p.NewRunner(), p.WordSet()
		for range 20 {
			stream, typ, data := []byte(h.text()+h.of("", "s")), []byte(h.text()), h.data()
			if p.OnLabels() {
				stream = pushedStream(t, map[bool]string{true: h.text()}[labeled])
			}
			candidate, matches := r.Candidate(typ, data), r.Matches(stream, typ, data)
			fault := ""
			switch {
			case matches && !candidate:
				fault = "the match is no candidate"
			case set == nil:
			case candidate && !set.MayOccurIn(data):
				fault = "the words exclude a candidate"
			case candidate != other.Candidate(nil, data):
				fault = "the data alone does not choose the candidate"
			case !set.MayOccurIn(data):
				excluded++
			case matches && len(p.fieldTest) > 0 && p.OnLabels():
				onLabels++
			case matches && len(p.fieldTest) > 0:
				byFields++
			}
			if fault != "" {
				t.Fatalf("seed %d: %s, with the words %s, on %s %q %s: %s", seed, query, showWords(set), stream, typ, data, fault)
			}
		}
	}
	if byFields < int(seeds)/20 || onLabels < int(seeds)/100 || excluded < int(seeds)/2 {
		t.Errorf("only %d matches had words from fields, %d on labels, and words excluded only %d events", byFields, onLabels, excluded)
	}
}

// pushedStream returns a stream that has the label a, or none if the value is empty.
func pushedStream(t *testing.T, a string) []byte {
	name, err := labelset.Name("", []labelset.Label{{Name: "app", Value: "x"}, {Name: "a", Value: a}})
	if err != nil {
		t.Fatal(err)
	}
	return []byte(name)
}

// Each of these matches has the value abc nowhere in its data, and is too rare for the random test.
func TestMatchesThatSpellNoWord(t *testing.T) {
	for _, c := range [][2]string{
		{`| json | a="abc"`, `"{\"a\":\"\u005cu0061bc\"}"`},
		{`| json | a="abc"`, `"{\"a\":\"\\\u00750061bc\"}"`},
		{`| logfmt | a="abc"`, `"a=\"a\u005Cu0062c\""`},
		{`| logfmt | a=~"(?i)desk"`, `"a=\"des\\u212A\""`},
		{`| decolorize | logfmt | a="abc"`, `"a=ab\u001b[0mc"`},
	} {
		p, data := mustParse(t, `{stream="s"} `+c[0]).Programs()[0], []byte(c[1])
		r, set := p.NewRunner(), p.WordSet()
		if !r.Matches([]byte("s"), nil, data) || !r.Candidate(nil, data) || set != nil && !set.MayOccurIn(data) {
			t.Errorf("%s, with the words %s, does not find %s", c[0], showWords(set), data)
		}
	}
}
