package tidy

import (
	"go/ast"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// submatches returns what the first group of a pattern matches in a text, and fails if that is nothing.
func submatches(t *testing.T, pattern, text string) (found []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	if len(found) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	return found
}

// "go test -run" passes if no test matches, so a renamed test would leave its suite empty and green.
func TestTheMakefileNamesTestsThatExist(t *testing.T) {
	var tests []string
	for _, f := range sources(t) {
		for _, decl := range f.ast.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && f.test {
				tests = append(tests, fn.Name.Name+"$")
			}
		}
	}
	for _, pattern := range submatches(t, `[- .]run ('[^']*'|\S+)`, readText(t, "../../../Makefile")) {
		for _, name := range regexp.MustCompile(`Test\w+\$?`).FindAllString(pattern, -1) {
			if !slices.ContainsFunc(tests, func(test string) bool { return strings.HasPrefix(test, name) }) {
				t.Errorf("the Makefile runs %s, but no test matches %s", pattern, name)
			}
		}
	}
}

// A folder that has moved never changes again, so its suite would never run again.
func TestTheFoldersOfSuitesExist(t *testing.T) {
	for _, folders := range submatches(t, `(?m)^[a-z]\S* +change:(\S+)`, readText(t, "../../../.ci/suites")) {
		for folder := range strings.SplitSeq(folders, ",") {
			if _, err := os.Stat("../../../" + folder); err != nil {
				t.Errorf(".ci/suites: %v", err)
			}
		}
	}
}

func TestNothingIsPublishedWithoutTheSuites(t *testing.T) {
	var release struct {
		Jobs map[string]struct {
			Needs       any // a name, or a list of names
			If, Uses    string
			With        struct{ Kinds string }
			Permissions map[string]string
		}
	}
	if err := yaml.Unmarshal([]byte(readText(t, "../../../.github/workflows/release.yml")), &release); err != nil {
		t.Fatal(err)
	}
	if suites := release.Jobs["suites"]; suites.Uses != "./.github/workflows/suites.yml" || suites.With.Kinds != "gate change" {
		t.Errorf("the job suites is %+v", suites)
	}
	for name, job := range release.Jobs {
		needs, isList := job.Needs.([]any)
		if !isList {
			needs = []any{job.Needs}
		}
		writes := slices.Contains(slices.Collect(maps.Values(job.Permissions)), "write")
		if job.If != "" || (writes && !slices.Contains(needs, any("suites"))) {
			t.Errorf("the job %s could publish although a suite has failed", name)
		}
	}
}
