package causes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/test/querygen"
)

// TestWarnings runs testdata/warnings.
//
//	events           sets the events: stream, type ("-": none) and data
//	query [tenant=T]
//	                 runs the query on each line, and prints the size of its result, its samples and its warnings
func TestWarnings(t *testing.T) {
	var events []Event
	datadriven.RunTest(t, "testdata/warnings", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "events" {
			events = nil
			for line := range strings.SplitSeq(d.Input, "\n") {
				f := strings.SplitN(line, " ", 3)
				events = append(events, Event{[]byte(f[0]), []byte(strings.TrimPrefix(f[1], "-")), []byte(f[2])})
			}
			return ""
		}
		tenant := ""
		d.MaybeScanArgs(t, "tenant", &tenant)
		var out strings.Builder
		for text := range strings.SplitSeq(d.Input, "\n") {
			result, err := run(text, tenant, events)
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			fmt.Fprintf(&out, "%s -> %d\n", text, len(result.Events)+len(result.Series))
			result.Sample = func(selector string) []Event {
				fmt.Fprintln(&out, "    sample", selector)
				sampled, _ := run(selector, tenant, events)
				return sampled.Events
			}
			result.Tenant = tenant
			result.HasPushed = func(label string) bool {
				return slices.ContainsFunc(events, func(e Event) bool {
					labels, ok := labelset.AppendLabels(nil, e.Stream)
					return ok && strings.HasPrefix(string(e.Stream), labelset.Prefix(tenant)) && (label == "" || labelset.Value(labels, label) != nil)
				})
			}
			for _, warning := range Warnings(text, result) {
				fmt.Fprintln(&out, "   ", warning)
			}
		}
		return out.String()
	})
}

func run(text string, tenant string, events []Event) (result Result, err error) {
	q, err := logql.ParseFor(tenant, text)
	if err != nil {
		return result, err
	}
	var all []*logql.Cells
	for _, p := range q.Programs() {
		runner, cells := p.NewRunner(), logql.NewCells(p, logql.Grid{})
		for _, e := range events {
			if q.IsMetric() {
				runner.Add(cells, e.Stream, e.Type, e.Data, 0)
			} else if runner.Matches(e.Stream, e.Type, e.Data) {
				result.Events = append(result.Events, e)
			}
		}
		all = append(all, cells)
		if q.IsMetric() {
			result.Matched = append(result.Matched, cells.HasSamples())
		}
	}
	if q.IsMetric() {
		result.Series, err = q.Evaluate(logql.Grid{}, all, nil)
	}
	return result, err
}

func TestAnyQueryHasFewWarningsAndSamples(t *testing.T) {
	events := []Event{{[]byte("a"), []byte("ERROR"), []byte(`{"n":1,"a":{"b":[2]},"type":"x"}`)}}
	for seed := range uint64(300) {
		text := querygen.Query(rand.New(rand.NewPCG(seed, 0)))
		result, _ := run(text, "", events) // a failed metric is an empty result
		samples := 0
		result.Sample = func(selector string) []Event {
			if _, err := logql.ParseSelector(selector); err != nil {
				t.Errorf("%s: the sample of %s: %v", text, selector, err)
			}
			samples++
			return events
		}
		if warnings := Warnings(text, result); len(warnings) > maxWarnings || samples > maxSamples {
			t.Errorf("%s: %d samples, %q", text, samples, warnings)
		}
	}
}

func TestMistakes(t *testing.T) {
	for log, want := range map[string]string{
		`{stream="orders/*"}`:                   `stream=~"orders/.*"`,
		`{stream=~"orders/*"}`:                  `stream=~"orders/.*"`,
		`{stream="orders/.*"}`:                  `stream=~"orders/.*"`,
		`{stream=~".+", stream!="a/*"}`:         `stream!~"a/.*"`,
		`{stream=~".+", stream!~"a/*"}`:         `stream!~"a/.*"`,
		`{namespace="prod*"}`:                   `namespace=~"prod.*"`,
		`{stream="*/audit"}`:                    "plain text",
		`{stream="a", type="placed|paid"}`:      "plain text",
		`{stream=~"shop/*/audit"}`:              "repeats the character",
		`{app="$app"}`:                          "variable",
		`{app=~"${app:regex}"}`:                 "variable",
		`{app="a", app="b"}`:                    "both",
		`{stream="a", env!="test"}`:             "empty in every event",
		`{stream="a", detected_level="ERROR"}`:  "lower case",
		`{stream="a", detected_level="WARN"}`:   "lower case",
		`{app="a", detected_level="warning"}`:   "is one of",
		`{stream="a"} | detected_level="ERROR"`: "lower case",
		`{app="a"} | detected_level="ERROR"`:    "is one of",
		`{stream="a"} | status >= 500`:          "no json stage",
		`{stream="a"} | json a | status >= 500`: "extracts only those",
		`{stream="a"} |~ "\berror"`:             "backspace",

		// These may be meant, or only events can tell.
		`{stream=~"orders/.*"}`:                "",
		`{stream=~"orders/[*]"}`:               "",
		`{stream=~"shop/.*/audit|node0*1"}`:    "",
		`{stream="$SYS/broker"}`:               "",
		`{app="\x24app"}`:                      "",
		`{stream="stdout"}`:                    "",
		`{ap="a", ap=~"a|b"}`:                  "",
		`{stream="a", detected_level="warn"}`:  "",
		`{stream="a"} | detected_level="warn"`: "",
		`{app="a"} | detected_level="error"`:   "",
		`{stream="a"} | json | route="/api/*"`: "",
		`{stream="a"} | logfmt | status=500`:   "",
		`{app="a"} | trace_id="1"`:             "",
		`{stream="a"} |= "a|b*" |= "x:\ty"`:    "",
	} {
		for _, form := range []string{"sum(count_over_time(%s [5m])) or vector(0)", `absent_over_time({app="x"} [5m]) or absent_over_time(%s [5m])`} {
			query := fmt.Sprintf(form, log)
			if _, err := logql.Parse(query); err != nil {
				t.Fatalf("%s: %v", query, err)
			}
			if got := Mistake(query, ""); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: %q, want %q", query, got, want)
			}
		}
	}
	for query, isEvident := range map[string]bool{
		`sum by (app) (count_over_time({stream="a"} [5m]))`:                                      true,
		`sum by (app) (count_over_time({stream="a"} [5m]) or count_over_time({app=~".+"} [5m]))`: false,
	} {
		if got := Mistake(query, ""); (got != "") != isEvident {
			t.Errorf("%s: %q", query, got)
		}
	}
}
