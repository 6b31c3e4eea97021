package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestTrailingStarMeansAPrefix: streams with a star in their names hide no others.
func TestTrailingStarMeansAPrefix(t *testing.T) {
	withoutQueries := http.NewServeMux()
	withoutQueries.Handle("/v1/", &erasingNode{visible: []string{"web/a", "web/b", "odd/*", "odd/*a", "odd/b"}})
	server := httptest.NewServer(withoutQueries)
	defer server.Close()
	for selection, events := range map[string]int{
		"--prefix web/*": 2, "--prefix web/": 2, "--prefix *": 5, "--prefix none/*": 0,
		"--prefix odd/": 3, "--prefix odd/*": 3, "odd/*": 3, "odd/**": 2, "odd/*a": 1,
	} {
		for _, command := range []string{"read", "export"} {
			var out, loud bytes.Buffer
			code := run(t.Context(), strings.Fields("event "+command+" "+selection+" --http "+server.URL), &out, &loud)
			if code != 0 || strings.Count(out.String(), "\n") != events {
				t.Errorf("%s %s: exit code %d: %s%s", command, selection, code, &out, &loud)
			}
		}
	}
}

func TestBackupExportTakesAStar(t *testing.T) {
	export := func(prefix string) string {
		var out, loud bytes.Buffer
		line := []string{"backup", "export", "../../internal/backup/export/testdata/format1/backups", "--prefix", prefix}
		if code := run(t.Context(), line, &out, &loud); code != 0 {
			t.Errorf("%s: exit code %d: %s", line, code, &loud)
		}
		return out.String()
	}
	if got, want := export("harbour/*"), export("harbour/"); got != want || !strings.Contains(got, "harbour/tugs") || strings.Contains(got, "weather") {
		t.Errorf("with a star:\n%swithout:\n%s", got, want)
	}
}
