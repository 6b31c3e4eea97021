package report

import (
	"fmt"
	"slices"
	"strings"
)

// Compared is the result of the comparison with other systems.
type Compared struct {
	Machine  string   `json:"machine"`
	Versions []string `json:"versions"`
	Each     string   `json:"each"`
	Warmup   string   `json:"jvm_warmup,omitempty"`
	Results  []Result `json:"results"`
}

// CQLPrefix begins the names of the loads that only CQL has. They get charts of their own.
const CQLPrefix = "CQL: "

// Result is what one load did to one system in one round.
type Result struct {
	System string `json:"system"`
	Load   string `json:"load"`
	Round  int    `json:"round"`

	Count     int64   `json:"count"` // events that were written, or other requests
	Failed    int64   `json:"failed"`
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	P999      float64 `json:"p99_9_ms"`
	CPU       float64 `json:"cpu_us_each"`           // of all nodes, without JIT
	JIT       float64 `json:"jit_us_each,omitempty"` // near 0 once a JVM has warmed up
	Written   float64 `json:"written_bytes_each"`    // by all nodes
	Memory    float64 `json:"memory_mib"`            // the highest peak of a node so far
}

// String describes the result in one line.
func (r Result) String() string {
	return fmt.Sprintf("%-26s %8.0f/s, each %7.1f µs CPU (JIT %.1f) and %5.0f bytes written; p50 %.2f, p99 %.2f ms; %4.0f MiB, %d failed",
		r.System, r.PerSecond, r.CPU, r.JIT, r.Written, r.P50, r.P99, r.Memory, r.Failed)
}

// column is a figure of the comparison. It gets a chart if it has a file.
type column struct {
	name, file, unit string
	of               func(Result) float64
}

var columns = []column{
	{"events or requests a second", "throughput.svg", "per second", func(r Result) float64 { return r.PerSecond }},
	{"CPU of all nodes for each, µs", "cpu.svg", "CPU each, µs", func(r Result) float64 { return r.CPU }},
	{"p50, ms", "", "", func(r Result) float64 { return r.P50 }},
	{"p99, ms", "p99.svg", "p99, ms", func(r Result) float64 { return r.P99 }},
	{"bytes written for each", "", "", func(r Result) float64 { return r.Written }},
	{"memory of a node, MiB", "", "", func(r Result) float64 { return r.Memory }},
	{"failed requests", "", "", func(r Result) float64 { return float64(r.Failed) }},
}

// loads lists the loads in the order in which they ran.
func (c *Compared) loads() (names []string) {
	for _, r := range c.Results {
		if !slices.Contains(names, r.Load) {
			names = append(names, r.Load)
		}
	}
	return names
}

// systems lists the systems that took part in a load.
func (c *Compared) systems(load string) (names []string) {
	for _, r := range c.Results {
		if r.Load == load && !slices.Contains(names, r.System) {
			names = append(names, r.System)
		}
	}
	return names
}

// values returns a figure of each round.
func (c *Compared) values(system, load string, of column) (values []float64) {
	for _, r := range c.Results {
		if r.System == system && r.Load == load {
			values = append(values, of.of(r))
		}
	}
	return values
}

// Table returns the median of each figure over the rounds, and its range, as Markdown.
func (c *Compared) Table() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. Three nodes of each, and their clients, on one machine: %s. Each turn lasted %s.\n",
		strings.Join(c.Versions, ", "), c.Machine, c.Each)
	if c.Warmup != "" {
		fmt.Fprintf(&b, "Cassandra had %s of each load first, to warm up.\n", c.Warmup)
	}
	for _, load := range c.loads() {
		fmt.Fprintf(&b, "\n**%s**\n\n| |", load)
		for _, col := range columns {
			fmt.Fprintf(&b, " %s |", col.name)
		}
		b.WriteString("\n|---|" + strings.Repeat("---|", len(columns)) + "\n")
		for _, system := range c.systems(load) {
			fmt.Fprintf(&b, "| %s |", system)
			for _, col := range columns {
				fmt.Fprintf(&b, " %s |", withRange(c.values(system, load, col)))
			}
			b.WriteByte('\n')
		}
	}
	return b.String()
}

func withRange(values []float64) string {
	least, most := short(slices.Min(values)), short(slices.Max(values))
	if least == most {
		return least
	}
	return fmt.Sprintf("%s (%s–%s)", short(median(values)), least, most)
}
