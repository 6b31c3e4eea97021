package report

import (
	"fmt"
	"slices"
	"strings"
)

// The loads of log events in batches of 100.
const (
	Batches          = "Write batches of 100 log events"
	SteadyBatches    = OpenPrefix + "batches of 100 log events"
	MergedBatches    = "Write batches with merges"
	ScatteredBatches = "Write scattered log events, 64 clients"
)

// BatchLoads share the first published table.
var BatchLoads = []string{Batches, SteadyBatches, ScatteredBatches}

// Summary describes the runs, and has a row with the main figures for each load and system, as Markdown.
func (c *Compared) Summary() string {
	var b strings.Builder
	c.writeRuns(&b)
	b.WriteString("A cell has the median of the rounds, and their range. A ratio is taken within each round, and has its quartiles.\n\n")
	rows := [][]string{{
		"load", "system", "servers' CPU for an event, µs", "Dunlin ÷ this", "with clients", "Dunlin ÷ this",
		"a second", "p99, ms", "peak memory, MiB", "bytes on disk for an event", "merges of an event",
	}}
	for _, load := range c.loads() {
		for _, system := range c.systems(load) {
			median := func(of func(Result) float64) string { return medianOf(of)(c, system, load) }
			dunlin := c.counterpart(system, load)
			rows = append(rows, []string{
				load, system, c.cell(system, load, figure{of: Result.serverCPU}), c.ratio(dunlin, system, load, Result.serverCPU),
				median(Result.totalCPU), c.ratio(dunlin, system, load, Result.totalCPU),
				rateCell(c, system, load), p99Cell(c, system, load), memoryCell(c, system, load),
				median(func(r Result) float64 { return r.Kept }), median(func(r Result) float64 { return r.Merged / float64(r.Count) }),
			})
		}
	}
	b.WriteString(markdown(rows))
	b.WriteString("\nThe servers' CPU counts until they are idle, without that of JIT compilers. The clients' CPU includes making the events.\n")
	if slices.ContainsFunc(c.Results, func(r Result) bool { return strings.HasPrefix(r.System, "Kafka") }) {
		b.WriteString("Kafka's clients compress with zstd, and its default is not to sync. Kafka cannot search, or read one stream of many.\n")
	}
	for _, r := range c.Results {
		if r.Failed+r.Unsent > 0 {
			fmt.Fprintf(&b, "**%s had %d failed and %d unsent requests** in round %d of %q.\n", r.System, r.Failed, r.Unsent, r.Round, r.Load)
		}
	}
	return b.String()
}

// counterpart returns the Dunlin with which a system is compared: for a baseline the one with the
// same client, and for another product the first. It returns "" if there is none.
func (c *Compared) counterpart(system, load string) string {
	if client, ok := strings.CutPrefix(system, "Baseline"); ok {
		return "Dunlin" + client
	}
	isDunlin := func(name string) bool { return strings.HasPrefix(name, "Dunlin") }
	all := c.systems(load)
	if i := slices.IndexFunc(all, isDunlin); i >= 0 && !isDunlin(system) {
		return all[i]
	}
	return ""
}

// ratio formats a figure of one system ÷ that of another.
func (c *Compared) ratio(system, base, load string, of func(Result) float64) string {
	return Ratio(c.values(system, load, figure{of: of}), c.values(base, load, figure{of: of}))
}
