package logql

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

func acceptedQueries(t testing.TB) (queries []string) {
	text, err := os.ReadFile("testdata/accepted.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if line != "" && line[0] != '#' {
			queries = append(queries, line)
		}
	}
	return queries
}

func TestAcceptedQueries(t *testing.T) {
	for _, text := range acceptedQueries(t) {
		q, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		for _, p := range q.Programs() {
			if _, err := Compile(p.Encode()); err != nil {
				t.Errorf("%s: program %s: %v", text, p.Text(), err)
			}
		}
	}
}

func TestLimitsOfText(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("(", n) + "1" + strings.Repeat(")", n) }
	long := func(n int) string { return `{a="` + strings.Repeat("x", n-6) + `"}` }
	scans := func(n int) string { return "1" + strings.Repeat(`+rate({a="b"}[1m])`, n) }
	repeats := func(n int) string { return `{a="b"}` + strings.Repeat(` |~ "a{1000}"`, n) }
	for _, c := range []struct{ accepted, refused, message string }{
		{nested(32), nested(33), "column 33: the query is nested deeper"},
		{long(MaxText), long(MaxText + 1), "8193 bytes"},
		{scans(8), scans(9), "more than 8 selectors"},
		{"1" + strings.Repeat("+1", 64), "1" + strings.Repeat("+1", 65), "more than 64 operators"},
		{repeats(2), repeats(3), "too large"},
		{`{a="\xff"}`, "{a=\"\xff\"}", "UTF-8"},
		{"{a=\"b\"} # c\n  | json", "{a=\"b\"} # c\n  | unpack", "line 2, column 5"},
	} {
		if _, err := Parse(c.accepted); err != nil {
			t.Errorf("%.40s: %v", c.accepted, err)
		}
		if _, err := Parse(c.refused); err == nil || !strings.Contains(err.Error(), c.message) {
			t.Errorf("%.40s: got %v, want %q", c.refused, err, c.message)
		}
	}
}

func TestCompileAndParseSelectorRefuseOtherQueries(t *testing.T) {
	for _, text := range []string{`vector(1)`, `1`, `max(rate({a="b"}[1m]))`, `rate({a="b"}[1m]) * 2`} {
		if _, err := Compile(text); err == nil {
			t.Errorf("Compile accepts %s", text)
		}
	}
	for _, text := range []string{`{a="b"} |= ""`, `rate({a="b"}[1m])`, `{a="b"} + 1`} {
		if _, err := ParseSelector(text); err == nil {
			t.Errorf("ParseSelector accepts %s", text)
		}
	}
	const name = "a\"} |= `\\\n\xff"
	p, err := ParseSelector("{stream=" + Quote(name) + "}")
	if err != nil || !p.MatchesStream([]byte(name)) || p.MatchesStream([]byte("a")) {
		t.Errorf("a quoted name does not select itself alone: %v", err)
	}
}

// FuzzQuery parses any text, and runs the accepted queries on any data.
func FuzzQuery(f *testing.F) {
	for _, text := range acceptedQueries(f) {
		f.Add(text, []byte(`{"n":1,"status":500,"a":{"b":"x\u00e9"},"servers":[1,{}]}`))
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		q, err := Parse(text)
		if err != nil {
			if e, ok := errors.AsType[*Error](err); !ok || e.Column < 1 || e.Column > len(text)+1 {
				t.Fatalf("the error has no column: %v", err)
			}
			return
		}
		Fields(data)
		e := testEvent{0, []byte("a"), []byte("ERROR"), data}
		if q.IsMetric() {
			other := testEvent{1e9, []byte("b"), []byte("ERROR"), []byte(`{"n":-2.5}`)}
			series, err := evaluateSplit(t, q, Grid{0, 2e9, 1e9}, []testEvent{e, other}, 2)
			if errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			checkSeries(t, series)
			return
		}
		r := q.Programs()[0].NewRunner()
		if _, ok := r.Entry(e.stream, e.typ, data); ok != r.Matches(e.stream, e.typ, data) || ok && !r.Candidate(e.typ, data) {
			t.Fatal("Entry, Matches and Candidate disagree")
		}
	})
}

// checkSeries checks what the encoders expect of a result on a grid of several points.
func checkSeries(t *testing.T, series []Series) {
	t.Helper()
	for i, s := range series {
		if len(s.Points) == 0 || i > 0 && compareLabels(series[i-1].Labels, s.Labels) >= 0 {
			t.Fatalf("a series is empty, repeated or out of order: %v", series)
		}
		for j := 1; j < len(s.Points); j++ {
			if s.Points[j-1].Time >= s.Points[j].Time {
				t.Fatalf("a point is repeated or out of order: %v", s)
			}
		}
	}
}

// A query in capitals means the same as in lower case.
func TestKeywordsInAnyCase(t *testing.T) {
	events := []testEvent{
		{1, []byte("s"), []byte("a"), []byte(`{"OR":"x","or":"y","SUM":2,"sum":3,"By":1}`)},
		{2, []byte("s"), []byte("b"), []byte(`{"OR":"y","SUM":5}`)},
	}
	keyword := regexp.MustCompile(`<(\w+)>`)
	for _, template := range []string{
		`{stream="s"} |= "x" <or> "5"`,
		`{stream="s"} | <json> != "x" | OR="y" <and> SUM > 2 <or> (By=1) | <keep> OR, SUM`,
		`{stream="s"} | <json> OR, SUM | <drop> SUM | <line_format> "{{.OR}}"`,
		`<sum>(<count_over_time>({stream="s"} | <json> [1m])) <by> (OR, By)`,
		`<topk>(1, <max> <without> (type) (<sum_over_time>({stream="s"} | <json> | <unwrap> SUM [1m])))`,
	} {
		lower := keyword.ReplaceAllString(template, "$1")
		upper := keyword.ReplaceAllStringFunc(template, func(word string) string { return strings.ToUpper(word[1 : len(word)-1]) })
		want := runCommand(t, &datadriven.TestData{}, lower, events)
		if got := runCommand(t, &datadriven.TestData{}, upper, events); !slices.Equal(got, want) || len(want) == 0 {
			t.Errorf("%s: got %q, want %q", upper, got, want)
		}
	}
}
