package tidy

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	testInTable  = regexp.MustCompile("`(\\w+)\\.(Test\\w+)(?:/(\\w+))?`")
	suiteFolders = map[string]string{"e2e": "../e2e", "sim": "../sim", "life": "../sim/life", "httpapi": "../../frontend/httpapi"}
)

func sourcesOfSuites(t *testing.T) map[string]string {
	sources := map[string]string{}
	for suite, folder := range suiteFolders {
		sources[suite] = readMatching(t, filepath.Join(folder, "*_test.go"))
	}
	return sources
}

// TestSafeguardsNameTheirTests: each promise has a page, and a test in a suite that runs whole nodes.
func TestSafeguardsNameTheirTests(t *testing.T) {
	sources := sourcesOfSuites(t)
	_, rows, _ := strings.Cut(readText(t, "../../../docs/reference/safeguards.md"), "|---|---|---|\n")
	if rows == "" {
		t.Fatal("the page has no table")
	}
	for row := range strings.Lines(rows) {
		cells := strings.Split(row, "|")
		if len(cells) != 5 || !markdownLink.MatchString(cells[2]) || !testInTable.MatchString(cells[3]) {
			t.Errorf("this row lacks a promise, a page or a test: %s", row)
			continue
		}
		for _, name := range testInTable.FindAllStringSubmatch(cells[3], -1) {
			suite, test, subtest := name[1], name[2], name[3]
			_, rest, found := strings.Cut(sources[suite], "\nfunc "+test+"(")
			body, _, _ := strings.Cut(rest, "\n}\n")
			if !found || (subtest != "" && !strings.Contains(body, `"`+subtest+`"`)) {
				t.Errorf("there is no test %s", name[0])
			}
		}
	}
}
