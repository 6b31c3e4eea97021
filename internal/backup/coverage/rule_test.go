package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestRule runs the files of testdata, in which times are days. The input has a backup on each line:
//
//	ID at=DAY [cutoff=] [window=] [lineage=] [sequence=] [oldest=] [highest=] [lost=] [reopened=]
//	          [of=ORIGIN holds=FROM-TO] [legacy] [untrusted] [damaged]
//
// The command "cover" shows the suppliers and gaps, and "prune period= now=" what the archive needs.
func TestRule(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			var backups []Backup
			for line := range strings.Lines(d.Input) {
				backups = append(backups, parseBackup(t, line, backups))
			}
			if d.Cmd == "cover" {
				return showMap(Of(backups))
			}
			var period, now string
			d.ScanArgs(t, "period", &period)
			d.ScanArgs(t, "now", &now)
			m := Of(backups)
			return showNeeds(m, m.PeriodStart(time.Duration(days(t, period)), days(t, now)))
		})
	})
}

func days(t *testing.T, text string) int64 {
	n, err := strconv.ParseFloat(cmp.Or(text, "0"), 64)
	if err != nil {
		t.Fatal(err)
	}
	return int64(n*24) * int64(time.Hour)
}

func parseBackup(t *testing.T, line string, earlier []Backup) Backup {
	words := strings.Fields(line)
	f := map[string]string{}
	for _, word := range words[1:] {
		name, value, _ := strings.Cut(word, "=")
		f[name] = cmp.Or(value, "yes")
	}
	b := Backup{
		ID: words[0], Origin: cmp.Or(f["of"], words[0]), Extract: f["of"] != "", Sequence: uint64(len(earlier) + 1),
		Started: days(t, f["at"]), Finished: days(t, f["at"]), Trusted: f["untrusted"] == "" && f["damaged"] == "", Damaged: f["damaged"] != "",
		Lineage: f["lineage"], Window: days(t, cmp.Or(f["window"], "1")), Cutoff: days(t, f["cutoff"]), Oldest: days(t, f["oldest"]),
	}
	if n, err := strconv.ParseUint(f["sequence"], 10, 64); err == nil {
		b.Sequence = n
	}
	b.Holds = Union(Since(b.Cutoff))
	if from, to, ok := strings.Cut(f["holds"], "-"); ok {
		b.Holds = Union(Span{days(t, from), days(t, to)})
	}
	if f["legacy"] == "" {
		highest := max(b.Cutoff, days(t, f["highest"]))
		b.Record = &Record{Since: max(highest, days(t, f["lost"])), Cutoff: highest, LostIn: f["lost"], ReopenedIn: f["reopened"]}
	}
	return b
}

func show(spans ...Span) (text string) {
	for _, s := range spans {
		text += fmt.Sprintf(" %.6g-", float64(s.From)/float64(day))
		if s.To != Forever {
			text += fmt.Sprintf("%.6g", float64(s.To)/float64(day))
		}
	}
	return text
}

func showMap(m *Map) string {
	var lines []string
	for _, p := range m.Parts(Since(0)) {
		lines = append(lines, "read"+show(p.Span)+" from "+strings.Join(p.Suppliers, " "))
	}
	lines = append(lines, "partial"+show(m.Partial...), "gaps"+show(m.Gaps(Since(0))...))
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, " ") }), "\n")
}

func showNeeds(m *Map, start int64) string {
	text, needs := "period"+show(Since(start)), m.Needs(start)
	for _, e := range m.entries {
		need, needed := needs[e.ID]
		if needed {
			text += "\nkeep " + e.ID + cmp.Or(show(need.Times...), " as evidence")
		}
		if need.Shrink && e.Extract {
			text += " and shrink it"
		}
	}
	return text
}
