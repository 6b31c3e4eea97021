package logfmt

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func scan(line string) (pairs []string, malformed bool) {
	s := NewScanner([]byte(line))
	for s.Next() {
		pairs = append(pairs, fmt.Sprintf("%s:%s", s.Key, s.Value(new([]byte))))
	}
	return pairs, s.Malformed
}

var examples = []struct {
	line, want string
	malformed  bool
}{
	{``, ``, false},
	{` a=1	b="x y"  c d= e="" `, `a:1|b:x y|c:|d:|e:`, false},
	{"größe=5\nlog.level=é", `größe:5|log.level:é`, false},
	{`a="say \"hi\"" b="\\" c="\u00e9\t" d=\t`, "a:say \"hi\"|b:\\|c:é\t|d:\\t", false},
	{`dir="C:\data\users"`, `dir:C:\data\users`, false},
	{`a="x"b=2`, `a:x|b:2`, false},
	{`=value a=1`, `a:1`, true},
	{`path=/s?q=a&b=c token=YQ== a==`, `path:/s?q=a&b=c|token:YQ==|a:=`, false},
	{`a=b="c" d=1`, `d:1`, true},
	{`fo"o=bar a=1`, `a:1`, true},
	{`a=x"y b=1`, `b:1`, true},
	{`a=1 b="open c=2`, `a:1`, true},
	{`a="\"`, ``, true},
	{`{"level":"info"}`, ``, true},
}

func TestExamples(t *testing.T) {
	for _, c := range examples {
		pairs, malformed := scan(c.line)
		if got := strings.Join(pairs, "|"); got != c.want || malformed != c.malformed {
			t.Errorf("%s: got %q, malformed %v", c.line, got, malformed)
		}
	}
}

// FuzzScanner compares the scanner with a grammar of regular expressions, and reads back a quoted value.
func FuzzScanner(f *testing.F) {
	const word = `[^\x00- ="]`
	token := regexp.MustCompile(`(?s)(` + word + `+)(?:="((?:\\.|[^"\\])*)"|(?:=([^\x00- "]*))?(?:[\x00- ]|$))|` +
		word + `+=".*|[^\x00- ]+`)
	for _, c := range examples {
		f.Add(c.line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		var want, got []string
		malformed := false
		for _, m := range token.FindAllStringSubmatch(line, -1) {
			if m[1] == "" {
				malformed = true
			} else {
				want = append(want, m[1], m[2]+m[3])
			}
		}
		s := NewScanner([]byte(line))
		for s.Next() {
			got = append(got, string(s.Key), string(s.value))
			if value := s.Value(new([]byte)); len(value) > s.Size() {
				t.Fatalf("the value %q grows to %q", s.value, value)
			}
		}
		if !slices.Equal(got, want) || s.Malformed != malformed {
			t.Fatalf("got %q, %v; want %q, %v", got, s.Malformed, want, malformed)
		}
		quoted, _ := json.Marshal(line)
		pairs, _ := scan("a=" + string(quoted) + " b=1")
		if utf8.ValidString(line) && !slices.Equal(pairs, []string{"a:" + line, "b:1"}) {
			t.Fatalf("%s is read as %q", quoted, pairs)
		}
	})
}
