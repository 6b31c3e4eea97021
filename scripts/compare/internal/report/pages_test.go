package report

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const repository = "../../../.."

func readText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestThePagesShowThePublishedResults(t *testing.T) {
	pages, err := filledPages(repository)
	if err != nil || len(pages) == 0 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	for page, want := range pages {
		if readText(t, repository, page) != want {
			t.Errorf("the tables of %s differ from the results in %s: run make charts", page, PublishedDir)
		}
	}
}

// copyOfThePages returns a root with the README and the manual, in which edit has changed a file of results.
func copyOfThePages[T any](t *testing.T, file string, edit func(*T)) string {
	t.Helper()
	root := t.TempDir()
	file = filepath.Join(root, PublishedDir, file)
	var results T
	err := errors.Join(
		os.CopyFS(filepath.Join(root, "docs"), os.DirFS(filepath.Join(repository, "docs"))),
		os.WriteFile(filepath.Join(root, readme), []byte(readText(t, repository, readme)), 0o644),
		Read(file, &results))
	edit(&results)
	if err := errors.Join(err, Save(file, results)); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestNewResultsReachThePages(t *testing.T) {
	root := copyOfThePages(t, ComparedFile, func(c *Compared) {
		c.Add(&Compared{Runs: []Run{{Began: "Friday"}}, Results: []Result{
			{Run: "Friday", System: "Dunlin, HTTP", Load: Batches, PerSecond: 987_654, CPU: 8, ClientCPU: 2},
			{Run: "Friday", System: "Kafka, sync", Load: Batches, PerSecond: 5000, CPU: 16, ClientCPU: 9},
			{Run: "Friday", System: "Dunlin", Load: SingleWrites, PerSecond: 3000, CPU: 30},
			{Run: "Friday", System: "JetStream", Load: SingleWrites, PerSecond: 2000, CPU: 40},
			{Run: "Friday", System: "etcd", Load: SingleWrites, PerSecond: 1000, CPU: 50},
		}})
	})
	queries := Queries{Tables: []QueryTable{{"CPU", []string{"A", "B"}, []QueryRow{{"id", [][]float64{{1, 2, 9}, {1234}}}}, []string{"A note."}}}}
	if err := errors.Join(Save(filepath.Join(root, PublishedDir, QueriesFile), queries), Publish(root)); err != nil {
		t.Fatal(err)
	}
	for _, want := range [][2]string{
		{readme, "in a batch | 988,000 | 5,000 | "},
		{readme, " † |"},
		{readme, "| CPU for such a write, µs | 30.0 | – | 40.0 | – | 50.0 |"},
		{performance, "| Kafka, sync | 16.0 | 25.0 |"},
		{performance, "| Kafka, sync: servers | 0.50 |"},
		{performance, "| Kafka, sync: servers and clients | 0.40 |"},
		{performance, "| put, Go client, 64 callers | 30.0 | 40.0 | 50.0 | 3,000 | 2,000 | 1,000 |"},
		{performance, "| Dunlin, HTTP | 988,000 |"},
		{performance, "<!-- queries -->\n\n| CPU | A | B |\n|---|---|---|\n| id | 2.00 | 1,230 |\n\nA note.\n\n" + tableEnd},
	} {
		if !strings.Contains(readText(t, root, want[0]), want[1]) {
			t.Errorf("%s lacks %q", want[0], want[1])
		}
	}
	if pages, _ := filepath.Glob(filepath.Join(root, PublishedDir, "*.md")); len(pages) != 1 {
		t.Errorf("the manual got more pages: %v", pages)
	}
}

func TestUnsoundResultsAreNotPublished(t *testing.T) {
	expect := func(root, want string) {
		t.Helper()
		if err := Publish(root); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	expect(copyOfThePages(t, ComparedFile, func(c *Compared) {
		c.Results = slices.DeleteFunc(c.Results, func(r Result) bool { return r.System == "etcd" })
	}), `"etcd" is missing`)
	expect(copyOfThePages(t, ComparedFile, func(c *Compared) {
		c.Add(&Compared{Results: []Result{{System: "Cassandra", Load: Batches, Failed: 1}}})
	}), `"Cassandra" is missing, or had failed`)
	expect(copyOfThePages(t, ScaleFile, func(s *Scale) { s.Cases[0].Steps = s.Cases[0].Steps[:1] }), `finished "windows:10M load"`)
}

func TestATableNeedsBothOfItsMarkers(t *testing.T) {
	for _, text := range []string{"text", "<!-- a -->", "<!-- a --> prose <!-- b -->" + tableEnd} {
		if err := (pageTable{readme, "a", "new"}).fill("", map[string]string{readme: text}); err == nil {
			t.Errorf("%q was filled", text)
		}
	}
}
