package tidy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeInMarkdown = regexp.MustCompile("(?ms)^ *```.*?^ *```|`[^`\n]*`")
	fencedCode     = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	markdownLink   = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading        = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor    = regexp.MustCompile(`[^\pL\pN _-]`)
	pageInSource   = regexp.MustCompile(`\bdocs/[\w/.-]+\.md\b`)
)

// anchors are those that GitHub gives to the headings of a page.
func anchors(page string) (all []string) {
	for _, h := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(page, ""), -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-"))
	}
	return all
}

// brokenLinks returns the links of a page that lead to no file, or to no heading in it. Many links
// lead to the same long pages, so known keeps their anchors, by the page's text.
func brokenLinks(path, page string, known map[string][]string) (broken []string) {
	for _, link := range markdownLink.FindAllStringSubmatch(codeInMarkdown.ReplaceAllString(page, ""), -1) {
		if strings.Contains(link[1], "://") {
			continue
		}
		file, anchor, _ := strings.Cut(link[1], "#")
		target := page
		if file != "" {
			file = filepath.Join(filepath.Dir(path), file)
			if info, err := os.Stat(file); err == nil && info.IsDir() {
				file = filepath.Join(file, "README.md") // the packaged manual has only this file of a directory
			}
			text, err := os.ReadFile(file)
			if err != nil {
				broken = append(broken, link[1])
				continue
			}
			target = string(text)
		}
		if anchor == "" {
			continue
		}
		if known[target] == nil {
			known[target] = anchors(target)
		}
		if !slices.Contains(known[target], anchor) {
			broken = append(broken, link[1])
		}
	}
	return broken
}

// pagesNamedIn returns the paths of the manual's pages in a source file. The pattern has no literal
// prefix, which makes it slow, so it sees only the few lines that can match.
func pagesNamedIn(source string) (pages []string) {
	for line := range strings.Lines(source) {
		if strings.Contains(line, "docs/") {
			pages = append(pages, pageInSource.FindAllString(line, -1)...)
		}
	}
	return pages
}

func TestBrokenLinksAreFound(t *testing.T) {
	const page = "# A `flag`, or two\n[a](#a-flag-or-two) [b](#none) [c](doc.go) [d](gone.md) [e](doc.go#none) [g](..) `[f](code)`"
	if got, want := brokenLinks("page.md", page, map[string][]string{}), []string{"#none", "gone.md", "doc.go#none", ".."}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestLinks checks the links of all pages, and the pages that source files name.
func TestLinks(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	known := map[string][]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && slices.Contains([]string{".git", "bin", "dunlin-dev", "node_modules"}, d.Name()) {
			return fs.SkipDir
		}
		if d.IsDir() || !slices.Contains([]string{".md", ".go", ".yaml", ".sh"}, filepath.Ext(path)) {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if filepath.Ext(path) == ".md" {
			for _, link := range brokenLinks(path, string(text), known) {
				t.Errorf("%s: the link %s leads nowhere", path, link)
			}
			return nil
		}
		for _, page := range pagesNamedIn(string(text)) {
			if _, err := os.Stat(filepath.Join(root, page)); err != nil {
				t.Errorf("%s names %s, which does not exist", path, page)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTheGuideToTheCodeNamesWhatExists(t *testing.T) {
	_, guide, _ := strings.Cut(readText(t, "../../../CONTRIBUTING.md"), "\n## Where do I change")
	paths := regexp.MustCompile("`([\\w.]+/[\\w./]*)`").FindAllStringSubmatch(guide, -1)
	if len(paths) < 50 {
		t.Fatalf("the guide has only %d paths", len(paths))
	}
	for _, path := range paths {
		if _, err := os.Stat("../../../" + path[1]); err != nil {
			t.Errorf("CONTRIBUTING.md names %s, which does not exist", path[1])
		}
	}
}
