package report

import (
	"fmt"
	"strings"
)

// OpenPrefix begins the names of the open-loop loads. They get tables and a chart of their own.
const OpenPrefix = "Open loop: "

func ofOpenLoop(r Result) bool { return strings.HasPrefix(r.Load, OpenPrefix) }

var percentiles = []figure{
	{name: "p50, ms", better: "lower", of: func(r Result) float64 { return r.P50 }},
	{name: "p99, ms", better: "lower", of: func(r Result) float64 { return r.P99 }},
	{name: "p99.9, ms", better: "lower", of: func(r Result) float64 { return r.P999 }},
}

// writeOpenLoops writes a table for each open-loop load, with a row for each system.
func (c *Compared) writeOpenLoops(b *strings.Builder) {
	open := c.only(ofOpenLoop)
	if len(open.Results) == 0 {
		return
	}
	b.WriteString("\nIn an open loop, a latency counts from when its request was due. A failed or unsent request counts as at least 30 s.\n")
	for _, load := range open.loads() {
		fmt.Fprintf(b, "\n| %s | events due a second | stored a second | p50, ms | p99 | p99.9 | failed requests | unsent | "+
			"rows that a node sealed | merged | CPU for an event, µs | in the clients | bytes written |\n|---|%s\n", load, strings.Repeat("---|", 12))
		for _, r := range open.only(func(r Result) bool { return r.Load == load }).Results {
			fmt.Fprintf(b, "| %s | %s | %s | %s | %s | %s | %d | %d | %s | %s | %s | %s | %s |\n", r.System+c.mark(r.System, load), short(r.Offered), short(r.PerSecond),
				short(r.P50), short(r.P99), short(r.P999), r.Failed, r.Unsent, short(r.Sealed), short(r.Merged), short(r.CPU), short(r.clientCPU()), short(r.Written))
		}
	}
}

// drawOpenLoops writes an SVG file with a row of percentiles for each open-loop load.
func (c *Compared) drawOpenLoops(file string) error {
	return c.only(ofOpenLoop).drawBars(file, len(percentiles), percentiles...)
}
