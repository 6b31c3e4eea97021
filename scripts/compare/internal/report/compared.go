package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// Compared is the result of the comparison with other systems.
type Compared struct {
	Runs    []Run    `json:"runs"` // the oldest first
	Results []Result `json:"results"`
}

// Warmup is how long a JVM ran a load before it was measured.
type Warmup struct {
	System  string  `json:"system"`
	Load    string  `json:"load"`
	Seconds float64 `json:"seconds"`
	// Finished is false if the time ran out while the JIT compiler was still busy.
	Finished bool `json:"finished"`
}

// String describes the warm-up in one sentence.
func (w Warmup) String() string {
	if w.Finished {
		return fmt.Sprintf("%s was warm after %.0f s of %q.", w.System, w.Seconds, w.Load)
	}
	return fmt.Sprintf("**%s was not warm** after %.0f s of %q.", w.System, w.Seconds, w.Load)
}

// CQLPrefix begins the names of the loads that only CQL has. They get charts of their own.
const CQLPrefix = "CQL: "

// Result is what one load did to one system in one round.
type Result struct {
	System string `json:"system"`
	Load   string `json:"load"`
	Run    string `json:"run"` // when it began
	Round  int    `json:"round"`

	Count     int64   `json:"count"` // events that were written, or other requests
	Failed    int64   `json:"failed"`
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	P999      float64 `json:"p99_9_ms"`
	CPU       float64 `json:"cpu_us_each"`                  // of all nodes, without JIT
	ClientCPU float64 `json:"client_cpu_us_each,omitempty"` // with that of making the events
	JIT       float64 `json:"jit_us_each,omitempty"`        // near 0 once a JVM has warmed up
	Written   float64 `json:"written_bytes_each"`           // by all nodes
	Kept      float64 `json:"kept_bytes_each,omitempty"`    // by one node, once its work is done
	Memory    float64 `json:"memory_mib"`                   // the highest peak of a node in the round
	IdleCores float64 `json:"idle_cores,omitempty"`         // of all nodes; CPU leaves that out between the turns

	// Counted is how many events the system had after its last round, in all streams or in a sample of them.
	// That agreed with what it was sent.
	Counted int64 `json:"counted_events,omitempty"`

	// Deferred is the part of the CPU time that the nodes took outside their turns.
	Deferred float64 `json:"deferred_cpu_s,omitempty"`
	// Burst is the rate that the clients saw. Only closed loops of writes have it: their PerSecond is a SustainedRate.
	Burst float64 `json:"burst_per_second,omitempty"`

	// Rows that a node of Dunlin sealed and merged in the round.
	Sealed float64 `json:"sealed_rows,omitempty"`
	Merged float64 `json:"merged_rows,omitempty"`

	// Only an open loop has these.
	Offered float64 `json:"offered_per_second,omitempty"` // events
	Unsent  int64   `json:"unsent,omitempty"`             // requests
}

// JITPercent is the JIT compiler's share of all the nodes' CPU.
func (r Result) JITPercent() float64 {
	if r.JIT == 0 {
		return 0
	}
	return 100 * r.JIT / (r.CPU + r.JIT)
}

// clientCPU is NaN if the run did not measure it.
func (r Result) clientCPU() float64 {
	if r.ClientCPU == 0 {
		return math.NaN()
	}
	return r.ClientCPU
}

func (r Result) serverCPU() float64 { return r.CPU }

// totalCPU is that of the servers and the clients.
func (r Result) totalCPU() float64 { return r.CPU + r.clientCPU() }

// String describes the result in one line.
func (r Result) String() string {
	return fmt.Sprintf("%-26s %8.0f/s, each %7.1f µs CPU (JIT %.0f %%) and %.1f in clients, %5.0f bytes written and %3.0f kept; p50 %.2f, p99 %.2f, p99.9 %.2f ms; %4.0f MiB, %d failed, %d unsent",
		r.System, r.PerSecond, r.CPU, r.JITPercent(), r.ClientCPU, r.Written, r.Kept, r.P50, r.P99, r.P999, r.Memory, r.Failed, r.Unsent)
}

// figure is one measure of the comparison. It gets a table, and a chart if it has a file.
type figure struct {
	name, better, file string
	of                 func(Result) float64
}

func (f figure) title() string {
	if f.better == "" {
		return f.name
	}
	return f.name + " (" + f.better + " is better)"
}

var figures = []figure{
	{"Events or requests a second", "higher", "throughput.svg", func(r Result) float64 { return r.PerSecond }},
	{"CPU of all nodes for an event or request, µs", "lower", "cpu.svg", Result.serverCPU},
	{"CPU of the clients for an event or request, µs", "lower", "", Result.clientCPU},
	{"Bytes that a node keeps for an event", "lower", "", func(r Result) float64 { return r.Kept }},
	{"p99 of a request, ms", "lower", "p99.svg", func(r Result) float64 { return r.P99 }},
	{"Peak resident memory of a node, MiB", "lower", "memory.svg", func(r Result) float64 { return r.Memory }},
	{"Writes a second, without the work that followed them", "higher", "", func(r Result) float64 { return r.Burst }},
	{"The JIT compiler's share of the CPU while it was measured, %", "lower", "", Result.JITPercent},
	{"p50 of a request, ms", "lower", "", func(r Result) float64 { return r.P50 }},
	{"Bytes written for an event or request", "lower", "", func(r Result) float64 { return r.Written }},
	{"Failed requests", "lower", "", func(r Result) float64 { return float64(r.Failed) }},
	{"Events that were counted afterwards, and agreed with those sent", "", "", func(r Result) float64 { return float64(r.Counted) }},
	{"Rows that a node sealed", "", "", func(r Result) float64 { return r.Sealed }},
	{"Rows that a node merged", "", "", func(r Result) float64 { return r.Merged }},
	{"Idle CPU of all nodes, ms a second", "", "", func(r Result) float64 { return r.IdleCores * 1e3 }},
}

// loads lists the loads: batches, other writes of events, and then the rest in the order in which they ran.
func (c *Compared) loads() (names []string) {
	for _, prefix := range []string{"Write batches", "Write", ""} {
		for _, r := range c.Results {
			if strings.HasPrefix(r.Load, prefix) && !slices.Contains(names, r.Load) {
				names = append(names, r.Load)
			}
		}
	}
	return names
}

// only returns the results that keep accepts.
func (c *Compared) only(keep func(Result) bool) *Compared {
	return &Compared{Runs: c.Runs, Results: slices.DeleteFunc(slices.Clone(c.Results), func(r Result) bool { return !keep(r) })}
}

func ofCQL(r Result) bool    { return strings.HasPrefix(r.Load, CQLPrefix) }
func ofEvents(r Result) bool { return !ofCQL(r) && !ofOpenLoop(r) && !ofSingle(r) }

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
func (c *Compared) values(system, load string, f figure) (values []float64) {
	for _, r := range c.Results {
		if r.System == system && r.Load == load {
			values = append(values, f.of(r))
		}
	}
	return values
}

// Table returns the median of each figure over the rounds, and its range, as Markdown.
func (c *Compared) Table() string {
	var b strings.Builder
	b.WriteString(c.Summary())
	for _, section := range []func(Result) bool{ofEvents, ofCQL} {
		for _, f := range figures {
			c.only(section).writeTable(&b, f)
		}
	}
	c.writeOpenLoops(&b)
	return b.String()
}

// writeTable writes a row for each load, and a column for each system whose figure is not always 0 or NaN.
func (c *Compared) writeTable(b *strings.Builder, f figure) {
	var systems []string
	for _, r := range c.Results {
		if math.Abs(f.of(r)) > 0 && !slices.Contains(systems, r.System) {
			systems = append(systems, r.System)
		}
	}
	if len(systems) == 0 {
		return
	}
	fmt.Fprintf(b, "\n| %s | %s |\n|---|%s\n", f.title(), strings.Join(systems, " | "), strings.Repeat("---|", len(systems)))
	for _, load := range c.loads() {
		fmt.Fprintf(b, "| %s |", load)
		for _, system := range systems {
			fmt.Fprintf(b, " %s |", c.cell(system, load, f))
		}
		b.WriteByte('\n')
	}
}

// cell returns a figure's median and range, and the mark of its run.
func (c *Compared) cell(system, load string, f figure) string {
	return withRange(c.values(system, load, f)) + c.mark(system, load)
}

func withRange(values []float64) string {
	if len(values) == 0 {
		return "–"
	}
	least, most := short(slices.Min(values)), short(slices.Max(values))
	if least == most {
		return least
	}
	return fmt.Sprintf("%s (%s–%s)", short(Median(values)), least, most)
}
