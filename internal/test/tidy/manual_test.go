package tidy

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The most words of a page, as "wc -w" counts them in a UTF-8 locale. Split a longer page, and never squeeze a sentence.
const (
	taskWordsMax      = 1500
	referenceWordsMax = 2500
)

var (
	// lookUpPages lie directly in docs/, but are pages of reference.
	lookUpPages    = strings.Fields("ARCHITECTURE backup-format concepts cql limits logql performance storage-format tested testing troubleshooting")
	generatedPages = strings.Fields("reference/admin-api reference/cli reference/configuration reference/metrics")
)

// pagesOfTheManual returns names such as "tutorial" and "reference/cli".
func pagesOfTheManual(t *testing.T) (pages []string) {
	t.Helper()
	for _, folder := range []string{"", "reference/"} {
		files, err := filepath.Glob("../../../docs/" + folder + "*.md")
		if err != nil || len(files) == 0 {
			t.Fatalf("docs/%s has no page (%v)", folder, err)
		}
		for _, file := range files {
			pages = append(pages, folder+strings.TrimSuffix(filepath.Base(file), ".md"))
		}
	}
	return pages
}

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

func TestEachPageIsShort(t *testing.T) {
	for _, page := range pagesOfTheManual(t) {
		limit := taskWordsMax
		if strings.HasPrefix(page, "reference/") || slices.Contains(lookUpPages, page) {
			limit = referenceWordsMax
		}
		words := len(strings.Fields(readText(t, "../../../docs/"+page+".md")))
		if words > limit && !slices.Contains(generatedPages, page) {
			t.Errorf("docs/%s.md has %d words, and may have %d: split it, or cut what stands twice", page, words, limit)
		}
	}
}

func TestTheIndexListsEachPage(t *testing.T) {
	index := readText(t, "../../../docs/README.md")
	for _, page := range pagesOfTheManual(t) {
		if page != "README" && !strings.Contains(index, "]("+page+".md)") {
			t.Errorf("docs/README.md does not list %s.md", page)
		}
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
