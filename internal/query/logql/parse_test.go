package logql

import (
	"os"
	"strings"
	"testing"
)

func acceptedQueries(t testing.TB) (queries []string) {
	text, err := os.ReadFile("testdata/accepted.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		if line != "" && line[0] != '#' {
			queries = append(queries, line)
		}
	}
	return queries
}

func TestAcceptedQueries(t *testing.T) {
	for _, text := range acceptedQueries(t) {
		q, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		for _, p := range q.Programs() {
			if _, err := Compile(p.Text()); err != nil {
				t.Errorf("%s: program %s: %v", text, p.Text(), err)
			}
		}
	}
}
