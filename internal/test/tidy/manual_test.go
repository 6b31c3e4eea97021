package tidy

import (
	"path/filepath"
	"strings"
	"testing"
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
	for _, page := range []string{"docs/tested.md", "docs/guarantees.md"} {
		names := testInTable.FindAllStringSubmatch(readText(t, "../../../"+page), -1)
		if len(names) == 0 {
			t.Errorf("%s names no test", page)
		}
		for _, name := range names {
			suite, test := name[1], name[2]
			if !strings.Contains(sources[suite], "\nfunc "+test+"(") {
				t.Errorf("%s names %s, which does not exist", page, name[0])
			}
		}
	}
}
