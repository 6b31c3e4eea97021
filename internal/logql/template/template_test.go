package template

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	reference "text/template"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/logql/pattern"
)

// testEnvironment collects the values of the labels that a template names.
type testEnvironment struct {
	labels map[string]string
	values [][]byte
}

func (e *testEnvironment) Slot(label string) int {
	e.values = append(e.values, []byte(e.labels[label]))
	return len(e.values) - 1
}

func (e *testEnvironment) Regexp(expr string) (*pattern.Finder, error) {
	return pattern.NewFinder(expr, 2_000)
}

func compile(text string, labels map[string]string) (*Template, Event, error) {
	env := &testEnvironment{labels: labels}
	t, err := Compile(text, env)
	return t, Event{Labels: env.values, Line: []byte("The Line"), Time: time.Unix(1_679_577_215, 120_000_000)}, err
}

func testLabels(path string) map[string]string {
	return map[string]string{
		"path":   path,
		"n":      "3000",
		"list":   `[{"query":"up"}, {"query":"a\u00e9"}, {"query":null}]`,
		"object": `{"b":1, "c":{"d":true}, "a":"x", "b":2.50}`,
	}
}

func TestTemplates(t *testing.T) {
	datadriven.RunTest(t, "testdata/templates", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for text := range strings.SplitSeq(d.Input, "\n") {
			compiled, e, err := compile(text, testLabels("/a b/c"))
			var result []byte
			if err == nil {
				result, err = new(Machine).Run(compiled, e)
			}
			if err != nil {
				fmt.Fprintf(&out, "%s\n    %v\n", text, err)
			} else {
				fmt.Fprintf(&out, "%s\n    %q\n", text, result)
			}
		}
		return out.String()
	})
}

func TestLimitsSpanTheTemplatesOfAnEvent(t *testing.T) {
	compiled, e, _ := compile(`{{repeat 1000000 "a"}}`, nil)
	var m Machine
	for range 2 {
		m.Reset()
		runs := 0
		for ; runs < 100; runs++ {
			if _, err := m.Run(compiled, e); err != nil {
				break
			}
		}
		if runs != 4 { // each run writes its megabyte twice
			t.Errorf("%d runs succeed", runs)
		}
	}
}

func TestNestingIsLimited(t *testing.T) {
	for _, text := range []string{
		"{{" + strings.Repeat("(", maxDepth) + "1" + strings.Repeat(")", maxDepth) + "}}",
		strings.Repeat("{{if 1}}", maxDepth) + strings.Repeat("{{end}}", maxDepth),
	} {
		if _, _, err := compile(text, nil); err == nil || !strings.Contains(err.Error(), "nested deeper") {
			t.Errorf("%.20s: the error is %v", text, err)
		}
	}
}

func TestLoopIsInterrupted(t *testing.T) {
	compiled, e, _ := compile(`{{range fromJson "[1,2]"}}{{.}}{{end}}`, nil)
	done := make(chan struct{})
	compiled.InterruptOn(done)
	close(done)
	if result, _ := new(Machine).Run(compiled, e); len(result) > 0 {
		t.Errorf("the loop has written %q", result)
	}
}

func TestFunctionIsInterrupted(t *testing.T) {
	compiled, e, _ := compile(`{{repeat 600000 "é" | upper}}`, nil)
	done := make(chan struct{})
	compiled.InterruptOn(done)
	close(done)
	if result, _ := new(Machine).Run(compiled, e); len(result) > 0 {
		t.Errorf("the functions have written %d bytes", len(result))
	}
}

// FuzzTemplate runs any template twice on one machine. If a template has only the functions of
// text/template, and both run it, the results must be equal.
func FuzzTemplate(f *testing.F) {
	examples, err := os.ReadFile("testdata/templates")
	if err != nil {
		f.Fatal(err)
	}
	for line := range strings.SplitSeq(string(examples), "\n") {
		if strings.Contains(line, "{{") {
			f.Add(line, `{"a":[1,"b"]}`)
		}
	}
	f.Fuzz(func(t *testing.T, text, path string) {
		labels := testLabels(path)
		compiled, e, err := compile(text, labels)
		if err != nil {
			return
		}
		var m Machine
		result, err := m.Run(compiled, e)
		got := string(result)
		if len(got) > MaxText || len(m.texts) > 2*maxBytes {
			t.Fatalf("the result has %d bytes, and the other texts %d", len(got), len(m.texts))
		}
		m.Reset()
		if again, errAgain := m.Run(compiled, e); string(again) != got || !errors.Is(errAgain, err) {
			t.Fatalf("the first run gives %q, %v, and the second %q, %v", got, err, again, errAgain)
		}
		standard, parseErr := reference.New("").Option("missingkey=zero").Parse(text)
		if err != nil || parseErr != nil {
			return
		}
		var want strings.Builder
		if standard.Execute(&want, labels) == nil && got != want.String() {
			t.Fatalf("got %q, want %q", got, want.String())
		}
	})
}
