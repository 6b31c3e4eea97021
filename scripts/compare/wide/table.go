package wide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

// rateSpread is how far the rates of two clusters may differ, as a factor. Batches grow with the
// rate, so costs at different rates cannot be compared.
const rateSpread = 1.25

// quantile returns 0 if there are no values.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)-1)+0.5)]
}

func byRound(turns []turn, of func(turn) float64) (values []float64) {
	for _, t := range turns {
		values = append(values, of(t))
	}
	return values
}

func medianOf(turns []turn, of func(turn) float64) float64 { return report.Median(byRound(turns, of)) }

func cpuOf(t turn) float64 { return t.cpu }

// table returns the medians of the rounds as Markdown.
func table(o *options, clusters []*cluster) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%d streams, up to %d batches in flight, %d rounds of %s. All nodes and the client on one machine: %s.\n\n",
		logs.Streams, o.callers, o.rounds, o.each, report.Machine())
	b.WriteString("| load | nodes | CPU for an event, µs | ratio (quartiles) | events a second | p50, ms | p99, ms | frames for 100 events | commits for 100 events | |\n")
	b.WriteString("|" + strings.Repeat("---|", 10) + "\n")
	for _, l := range o.loads {
		rounds := len(clusters[0].turns[l.name]) // the smallest cluster goes last, so all have had these
		if rounds == 0 {
			continue
		}
		for _, c := range clusters {
			turns := c.turns[l.name][:rounds]
			ratio := report.Ratio(byRound(turns, cpuOf), byRound(clusters[0].turns[l.name], cpuOf))
			rate := medianOf(turns, func(t turn) float64 { return t.rate })
			base := medianOf(clusters[0].turns[l.name], func(t turn) float64 { return t.rate })
			note := ""
			if max(rate, base) > rateSpread*min(rate, base) {
				note = "**not comparable**: the rates differ"
			}
			fmt.Fprintf(&b, "| %s | %d | %.1f | %s | %.0f | %.1f | %.1f | %.1f | %.1f | %s |\n", l.title, len(c.Hosts),
				medianOf(turns, cpuOf), ratio, rate,
				medianOf(turns, func(t turn) float64 { return t.p50 }), medianOf(turns, func(t turn) float64 { return t.p99 }),
				medianOf(turns, func(t turn) float64 { return t.frames }), medianOf(turns, func(t turn) float64 { return t.commits }), note)
		}
	}
	b.WriteByte('\n')
	for _, c := range clusters {
		if len(c.idle) > 0 {
			fmt.Fprintf(&b, "Each of %d idle nodes uses %.2f %% of a core, which is subtracted.\n", len(c.Hosts), 100*slices.Min(c.idle)/float64(len(c.Hosts)))
		}
	}
	return b.String()
}
