package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// resultOf returns the standard output of a command that must succeed.
func resultOf(t *testing.T, args ...string) string {
	t.Helper()
	var remarks strings.Builder
	cmd := exec.Command(binary, args...)
	cmd.Stderr = &remarks
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, &remarks)
	}
	return string(out)
}

// loadMonth writes an event and a tenant's pushed line for each of the 30 days before a time.
func (u locationUser) loadMonth(end time.Time) {
	var events, lines []string
	for n := range 30 {
		at := end.AddDate(0, 0, -n).Add(-12 * time.Hour)
		events = append(events, fmt.Sprintf(`{"stream":"shop/%d","type":"sold","time":%q,"data":{"order":%d}}`, n%3, at.Format(time.RFC3339), n))
		lines = append(lines, fmt.Sprintf(`["%d","level=warn order=%d"]`, at.UnixNano()+42, n))
	}
	u.expect(0, "", "event", "load", "-f", writeFile(u.t, strings.Join(events, "\n")))
	body := `{"streams":[{"stream":{"app":"cart"},"values":[` + strings.Join(lines, ",") + `]}]}`
	request, _ := http.NewRequest(http.MethodPost, "http://"+u.node.host+":7480/loki/api/v1/push", strings.NewReader(body))
	request.Header = http.Header{"Content-Type": {"application/json"}, "X-Scope-Orgid": {"shop"}}
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.StatusCode != http.StatusNoContent {
		u.t.Fatalf("push: %v, %v", response, err)
	}
	response.Body.Close()
}

// archiveAnswers returns the outputs of queries of every kind, from a node or an archive.
func archiveAnswers(t *testing.T, end time.Time, source ...string) (answers []string) {
	month := []string{"--since", end.AddDate(0, 0, -31).Format(time.RFC3339), "--until", end.Format(time.RFC3339)}
	line := end.Add(42 - 12*time.Hour)
	for _, args := range [][]string{
		append([]string{`{stream=~"shop/.*"}`}, month...),
		append([]string{`{stream="shop/1"} | json | order > 5 | line_format "#{{.order}}"`, "--order", "asc", "--limit", "4"}, month...),
		append([]string{`{app="cart"} |= "order=1"`, "--tenant", "shop", "-o", "table"}, month...),
		append([]string{`sum by (stream) (count_over_time({type="sold"}[7d]))`}, month...),
		append([]string{`sum(sum_over_time({app="cart"} | logfmt | unwrap order [1d]))`, "--tenant", "shop", "-o", "table"}, month...),
		{`{app="cart"}`, "--tenant", "shop", "--since", line.Format(time.RFC3339Nano), "--until", line.Add(1).Format(time.RFC3339Nano)},
	} {
		answers = append(answers, resultOf(t, slices.Concat([]string{"query"}, args, source)...))
	}
	return answers
}

func TestArchiveLifeCycle(t *testing.T) {
	parallel(t)
	u := locationUser{t: t, node: startCluster(t, 1, "--events-window", "1d")[0]}
	dir, end := t.TempDir(), time.Now().UTC().Truncate(time.Second)
	u.loadMonth(end)
	want := archiveAnswers(t, end, "--node", u.node.host)
	expectAnswers := func(when string) {
		t.Helper()
		for i, got := range archiveAnswers(t, end, "--archive", dir) {
			if got != want[i] || got == "" {
				t.Fatalf("%s, query %d prints\n%s\nand the cluster\n%s", when, i, got, want[i])
			}
		}
	}
	u.backUp(dir)
	expectAnswers("after a backup")
	// Each selector is judged by its own events, and not by the result.
	const twoSelectors = `sum(count_over_time({stream="shop/1"} != "\t" [9d])) or sum(count_over_time({stream="shop/*"} [9d])) or vector(0)`
	if out := u.expect(0, `stream=~"shop/.*"`, "query", "--archive", dir, twoSelectors, "--since", "1d"); strings.Contains(out, "backquotes") {
		t.Errorf("a selector that has matched gets a warning:\n%s", out)
	}
	u.expect(0, "", "cql", "-e", "TRUNCATE dunlin.events", "--node", u.node.host)
	u.backUp(dir)
	u.node.kill()

	prune := func(code int, text string, args ...string) {
		t.Helper()
		u.expect(code, text, append([]string{"backup", "prune", dir, "--keep", "0"}, args...)...)
	}
	u.env = []string{"BACKUP_KEEP_EVENTS=365d"}
	prune(0, "keeps events for 365d")
	u.env = []string{"BACKUP_KEEP_EVENTS="}
	prune(0, "keeps events for 365d")
	prune(2, "Would delete the events", "--keep-events", "10d")
	prune(2, "ends the archive", "--keep-events", "0")
	prune(2, "12m", "--keep-events", "12m")
	prune(0, "Would delete the events", "--keep-events", "10d", "--yes", "--dry-run")
	u.expect(0, "keeps events for 365d", "backup", "list", dir)
	u.expect(0, "ok: 60 rows", "backup", "verify", dir, "--read")
	expectAnswers("after a TRUNCATE and prunes")
	u.expect(0, "Exported 7 events", "backup", "export", dir, "--since", "21d", "--until", "14d", "--prefix", "shop/*")
	u.expect(0, "The archive ends at", "query", "--archive", dir, `{type="sold"}`)

	prune(0, "Deleted the events", "--keep-events", "10d", "--yes")
	u.expect(1, "gap from "+end.AddDate(0, 0, -20).Format(time.DateOnly), "query", "--archive", dir, `{type="sold"}`, "--since", end.AddDate(0, 0, -20).Format(time.DateOnly))
	u.expect(1, "gap from", "backup", "export", dir, "--since", "20d")
	u.expect(1, `{"order":9}`, "query", "--archive", dir, `{type="sold"}`, "--since", "20d", "--allow-gaps")
	u.expect(1, `{"order":9}`, "backup", "export", dir, "--since", "20d", "--allow-gaps")
	u.expect(0, `"sold"`, "query", "--archive", dir, `{type="sold"}`, "--since", "9d", "--allow-gaps")
	prune(0, "Removed 1 backup, kept 1", "--keep-events", "0", "--yes")
}

// TestArchiveOutlastsAnOlderDisk: a single node starts from a copy that lacks all events, and knows of no loss.
func TestArchiveOutlastsAnOlderDisk(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 1)
	u, dir, older := locationUser{t: t, node: nodes[0]}, t.TempDir(), t.TempDir()
	u.backUp(dir)
	u.node.kill()
	if err := os.CopyFS(older, os.DirFS(u.node.dir)); err != nil {
		t.Fatal(err)
	}
	startAll(nodes)
	u.loadMonth(time.Now())
	u.backUp(dir)
	u.node.kill()
	if err := errors.Join(os.RemoveAll(u.node.dir), os.Rename(older, u.node.dir)); err != nil {
		t.Fatal(err)
	}
	startAll(nodes)
	u.backUp(dir)
	u.backUp(dir)
	if list := resultOf(t, "backup", "list", dir, "-o", "json"); strings.Count(list, "did not remember") != 1 {
		t.Errorf("exactly one backup must warn:\n%s", list)
	}
	u.expect(0, "Removed 3 backups", "backup", "prune", dir, "--keep", "0", "--keep-events", "365d")
	u.expect(0, "Exported 60 events", "backup", "export", dir, "--since", "31d")
	u.expect(0, "add --since", "backup", "export", dir, "--table", "dunlin.events")
	extract := regexp.MustCompile(`\d{8}T\d{6}Z-\w{8}`).FindString(resultOf(t, "backup", "list", dir))
	u.expect(0, "is an extract", "restore", dir, "--backup", extract, "--replace", "--dry-run")

	shorten := []string{"backup", "prune", dir, "--keep", "0", "--keep-events", "10d"}
	askedBy(t, shorten...).answer("n", 1, "Would delete the events")
	u.expect(0, "Exported 60 events", "backup", "export", dir, "--since", "31d")
	askedBy(t, shorten...).answer("y", 0, "Deleted the events")
}

// checkReleaseArchive searches the release's backups, and makes them an archive, which releases up to 0.5 must refuse.
func (r *releaseCluster) checkReleaseArchive(restored *node) {
	search := []string{"query", `{stream=~".+"}`, "--since", "2000-01-01", "--limit", "0"}
	want := resultOf(r.t, append(search, "--node", restored.host)...)
	succeed(r.t, "backup", "prune", r.features.backup, "--keep", "0", "--keep-events", "36500d")
	r.runRelease("backup", "prune", r.features.backup, "--keep", "0")
	// The times before the first backup may be a gap, for which the exit code is 1.
	got, _ := exec.Command(binary, append(search, "--archive", r.features.backup, "--allow-gaps")...).Output()
	if string(got) != want || len(got) == 0 {
		r.t.Errorf("a search of the release's backups prints %d bytes, and one of the restored cluster %d", len(got), len(want))
	}
}
