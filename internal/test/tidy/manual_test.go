package tidy

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// manualWordLimit covers the pages directly in docs/, which people read from top to bottom.
const manualWordLimit = 50_000

// readMatching returns the text of all files that match a pattern.
func readMatching(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s (%v)", pattern, err)
	}
	var texts []string
	for _, file := range files {
		texts = append(texts, readText(t, file))
	}
	return strings.Join(texts, "\n")
}

// TestTheManualIsShort counts as "wc -w" does in a UTF-8 locale.
func TestTheManualIsShort(t *testing.T) {
	words := len(strings.Fields(readMatching(t, "../../../docs/*.md")))
	if words >= manualWordLimit {
		t.Errorf("the pages directly in docs/ have %d words, and must stay under %d: cut what stands twice", words, manualWordLimit)
	}
}

func TestTheEvidenceOfFeaturesExists(t *testing.T) {
	sources := sourcesOfSuites(t)
	names := testInTable.FindAllStringSubmatch(readText(t, "../../../docs/tested.md"), -1)
	if len(names) == 0 {
		t.Fatal("docs/tested.md names no test")
	}
	for _, name := range names {
		suite, test := name[1], name[2]
		if !strings.Contains(sources[suite], "\nfunc "+test+"(") {
			t.Errorf("docs/tested.md names %s, which does not exist", name[0])
		}
	}
}

func TestTheGuideToTheCodeFollowsTheSubjects(t *testing.T) {
	_, guide, _ := strings.Cut(readText(t, "../../../CONTRIBUTING.md"), "\n## Where do I change")
	var got, want []string
	for _, h := range heading.FindAllStringSubmatch(guide, -1) {
		got = append(got, h[1])
	}
	for _, s := range subjects {
		want = append(want, s.name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the guide in CONTRIBUTING.md has the headings %q, want %q", got, want)
	}
}
