package querycheck

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	prometheus "github.com/prometheus/client_golang/api/prometheus/v1"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/test/querygen"
)

// runNode runs a program of scripts/queries, and returns its output.
func runNode(t *testing.T, input []byte, args ...string) []byte {
	cmd := exec.CommandContext(t.Context(), "node", args...)
	cmd.Dir = root + "/scripts/queries"
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = t.Output()
	output, err := cmd.Output()
	must(t, err)
	return output
}

// TestGrammar gives Grafana's grammar the examples of the parser's tests, and generated queries.
func TestGrammar(t *testing.T) {
	examples, err := os.ReadFile(root + "/internal/logql/testdata/accepted.txt")
	must(t, err)
	queries := slices.DeleteFunc(strings.Split(string(examples), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	draw := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		queries = append(queries, querygen.Query(draw))
	}
	for _, query := range queries {
		_, err := logql.Parse(query)
		must(t, err)
	}

	const invalid = `{stream="a"} |=` // shows that the check can fail
	input, err := json.Marshal(append(queries, invalid))
	must(t, err)
	var rejected []string
	must(t, json.Unmarshal(runNode(t, input, "grammar.test.mjs"), &rejected))
	if !slices.Equal(rejected, []string{invalid}) {
		t.Errorf("the grammar rejects %d queries, such as:\n%s", len(rejected), strings.Join(rejected[:min(len(rejected), 10)], "\n"))
	}
}

func readAsPrometheus(t *testing.T, url string) {
	connection, err := api.NewClient(api.Config{Address: url + "/r/all/loki"})
	must(t, err)
	c, ctx := prometheus.NewAPI(connection), t.Context()
	expect := func(want string) func(any, prometheus.Warnings, prometheus.Infos, error) {
		return func(got any, _ prometheus.Warnings, _ prometheus.Infos, err error) {
			t.Helper()
			if err != nil || fmt.Sprint(got) != want {
				t.Errorf("got %q, %v; want %q", fmt.Sprint(got), err, want)
			}
		}
	}
	const count = `sum by (type) (count_over_time({stream="odd/text"}[1h]))`
	expect(`{type="WARN"} => 3 @[1773471600.25]`)(c.Query(ctx, count, end.Add(250*time.Millisecond), prometheus.WithTimeout(90*time.Second)))
	expect(`{type="WARN"} => +Inf @[1773471600]`)(c.Query(ctx, count+" / 0", end))
	expect(`scalar: 0.5 @[1773471600]`)(c.Query(ctx, "1 / 2", end))
	expect("{type=\"WARN\"} =>\n3 @[1773469800]\n3 @[1773471600]")(c.QueryRange(ctx, count, prometheus.Range{Start: start, End: end, Step: 30 * time.Minute}))
	expect(`[odd/json odd/text]`)(c.LabelValues(ctx, "stream", []string{`{stream=~"odd/.*"}`}, start, end))
	expect(`[{detected_level="warn", stream="odd/text", type="WARN"}]`)(c.Series(ctx, []string{`{stream="odd/text"}`}, start, end))
}
