package pattern

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func joined(parts []string, most int) *rapid.Generator[string] {
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 0, most), func(s []string) string { return strings.Join(s, "") })
}

func check(t rapid.TB, expr string, texts []string) {
	anywhere, err := regexp.Compile(expr)
	if err != nil {
		return
	}
	for _, whole := range []bool{false, true} {
		re := anywhere
		if whole {
			re = regexp.MustCompile(`^(?s:` + expr + `)$`)
		}
		p, err := Regexp(expr, whole, 20_000)
		if err != nil {
			t.Fatalf("%q: %v", expr, err)
		}
		for _, text := range texts {
			want := re.MatchString(text)
			if p.Match([]byte(text)) != want || !whole && p.MatchesAll() && !want {
				t.Fatalf("%q (whole: %v) on %q: want %v", expr, whole, text, want)
			}
			hasRequired := p.Required() == nil || slices.ContainsFunc(p.Required(), func(s string) bool { return strings.Contains(text, s) })
			if want && (!hasRequired || !strings.HasPrefix(text, p.Prefix())) || whole && p.Exact() != nil && slices.Contains(p.Exact(), text) != want {
				t.Fatalf("%q (whole: %v) on %q: required %q, prefix %q, exact %q", expr, whole, text, p.Required(), p.Prefix(), p.Exact())
			}
		}
	}
}

func TestPatternsAgreeWithRegexp(t *testing.T) {
	expressions := joined([]string{"a", "k", "S", "1", "é", "ak", "|", "(?i)", "(?s)", ".*", ".+", "?", "+", "^", "$", "[ab]", "(a|S1)", "(?i:k)", `\x{FFFD}`}, 5)
	texts := rapid.SliceOfN(joined([]string{"a", "A", "b", "k", "K", "\u212a", "s", "S", "\u017f", "1", "é", "É", "\n", "\xff"}, 4), 60, 60)
	rapid.Check(t, func(t *rapid.T) {
		all := texts.Draw(t, "texts")
		for range 20 {
			check(t, expressions.Draw(t, "expression"), all)
		}
	})
	for _, expr := range []string{"(?i)ak", "(?i)s1", "a.*", "a.+"} {
		check(t, expr, []string{"A\u212a", "\u017f1", "xxAK", "a", "a\n"})
	}
}

func TestCostlyPatterns(t *testing.T) {
	for _, expr := range []string{strings.Repeat(".{0,1000}", 2), "(?i)" + strings.Repeat(`[B-\x{1e942}]`, 50)} {
		if _, err := Regexp(expr, false, 20_000); err == nil {
			t.Errorf("%.30s is accepted", expr)
		}
	}
	p, err := Regexp(`.*\d{100}\Qa)`, true, 20_000)
	if err != nil {
		t.Fatal(err)
	}
	text, done := []byte(strings.Repeat("x", 10_000)+strings.Repeat("1", 100)+"a)"), make(chan struct{})
	p.InterruptOn(done)
	if !p.Match(text) {
		t.Error("a long text does not match")
	}
	close(done)
	if p.Match(text) {
		t.Error("an interrupted match has read its text")
	}
}

func TestFinderAgreesWithRegexp(t *testing.T) {
	expressions := joined([]string{"a", "(b)", "é", "|", ".", "*", "?", "^", "$", `\b`, `\B`, "(?m)", "(?i)", "(a*)", `\Qa`}, 5)
	texts := joined([]string{"a", "A", "b", " ", "é", "\n", "\xff", "\xc3"}, 6)
	rapid.Check(t, func(t *rapid.T) {
		expr := expressions.Draw(t, "expression")
		re, err := regexp.Compile(expr)
		if err != nil {
			return
		}
		f, err := NewFinder(expr, 20_000)
		if err != nil {
			t.Fatal(err)
		}
		for range 20 {
			text := []byte(texts.Draw(t, "text"))
			got, want := slices.Collect(f.All(text)), re.FindAllSubmatchIndex(text, -1)
			if !slices.EqualFunc(got, want, slices.Equal) {
				t.Fatalf("%q on %q: got %v, want %v", expr, text, got, want)
			}
		}
	})
}

func TestFinderIsInterrupted(t *testing.T) {
	f, err := NewFinder(`(\d{100})`, 20_000)
	if err != nil {
		t.Fatal(err)
	}
	text, done := []byte(strings.Repeat("x", 10_000)+strings.Repeat("1", 100)), make(chan struct{})
	f.InterruptOn(done)
	if got := f.First(text); !slices.Equal(got, []int{10_000, 10_100, 10_000, 10_100}) {
		t.Errorf("a long text matches at %v", got)
	}
	close(done)
	if f.First(text) != nil || slices.Collect(f.All(text[10_000:])) != nil {
		t.Error("an interrupted search has read its text")
	}
}
