package report

import (
	"errors"
	"fmt"
	"slices"
)

const (
	readme      = "README.md"
	performance = "docs/performance.md"
)

// cellFunc formats a figure of a system under a load.
type cellFunc func(c *Compared, system, load string) string

// column is one figure under one load.
type column struct {
	title, load string
	cell        cellFunc
}

// table is a published comparison. Its first row is the header.
type table struct {
	rows      [][]string
	mixesRuns bool
}

// String returns Markdown.
func (t *table) String() string {
	if t.mixesRuns {
		return markdown(t.rows) + "\n† From another run than Dunlin's figure. The machine's speed differs between runs.\n"
	}
	return markdown(t.rows)
}

// otherRunMark returns the mark of a figure that was not measured together with Dunlin's, and has the table explain it.
func (c *Compared) otherRunMark(t *table, dunlin, system, load string) string {
	if run := c.mark(system, load); run == "" || run == c.mark(dunlin, load) {
		return ""
	}
	t.mixesRuns = true
	return " †"
}

// medianOf returns the cell of a figure.
func medianOf(of func(Result) float64) cellFunc {
	return func(c *Compared, system, load string) string {
		return rounded(Median(c.values(system, load, figure{of: of})))
	}
}

var (
	rateCell      = medianOf(func(r Result) float64 { return r.PerSecond })
	serverCPUCell = medianOf(Result.serverCPU)
	totalCPUCell  = medianOf(Result.totalCPU)
	p99Cell       = medianOf(func(r Result) float64 { return r.P99 })
	memoryCell    = medianOf(func(r Result) float64 { return r.Memory })
)

// keptCell also has the system's variant with compression, if it has one.
func keptCell(c *Compared, system, load string) string {
	kept := medianOf(func(r Result) float64 { return r.Kept })
	if compressed := system + ", S2"; slices.Contains(c.systems(load), compressed) {
		return fmt.Sprintf("%s, or %s with S2", kept(c, system, load), kept(c, compressed, load))
	}
	return kept(c, system, load)
}

const dunlinHTTP = "Dunlin, HTTP"

func (c *Compared) pageTables() ([]pageTable, error) {
	var problems error
	grid := func(corner string, systems []string, columns ...column) *table {
		t, err := c.grid(corner, systems, columns)
		problems = errors.Join(problems, err)
		return t
	}
	offered := medianOf(func(r Result) float64 { return r.Offered })(c, dunlinHTTP, SteadyBatches)
	steady := "at " + offered + " events a second"
	batched := []string{dunlinHTTP, "Kafka, sync", "Kafka, no sync", "Cassandra", "JetStream, sync", "JetStream, sync, fast", "JetStream, no sync", "etcd"}
	batchTitles := []string{"one stream in a batch, top rate", "the same " + steady, "scattered over 100,000 streams"}

	headline := grid("", []string{dunlinHTTP, "Kafka, sync", "JetStream, sync", "Cassandra", "etcd"},
		column{"Events a second, with one stream in a batch", Batches, rateCell},
		column{"CPU for such an event, µs", Batches, serverCPUCell},
		column{"The same " + steady, SteadyBatches, serverCPUCell},
		column{"CPU for an event, scattered over 100,000 streams", ScatteredBatches, serverCPUCell},
		column{"Bytes that a node keeps for an event", Batches, keptCell},
		column{"Peak memory of a node at the top rate, MiB", Batches, memoryCell})
	headline.rows = transposed(headline.rows)
	headline.rows[0] = []string{"", "Dunlin", "Kafka", "NATS JetStream", "Cassandra", "etcd"}
	c.addSingleRows(headline, []string{"Dunlin", "Kafka", "JetStream", "Cassandra", "etcd"})

	var cpuColumns []column
	for i, load := range BatchLoads {
		cpuColumns = append(cpuColumns, column{batchTitles[i] + ": servers", load, serverCPUCell}, column{"servers and clients", load, totalCPUCell})
	}
	cpu := grid("CPU for an event, µs", batched, cpuColumns...)
	ratios := c.ratioTable(batchTitles, "Kafka, sync", "JetStream, sync")
	rates := grid("one stream in a batch", batched,
		column{"events a second", Batches, rateCell},
		column{"bytes that a node keeps for an event", Batches, keptCell},
		column{"p50 " + steady + ", ms", SteadyBatches, medianOf(func(r Result) float64 { return r.P50 })},
		column{"p99", SteadyBatches, p99Cell},
		column{"p99.9", SteadyBatches, medianOf(func(r Result) float64 { return r.P999 })})

	singles := grid("`INSERT … IF NOT EXISTS`", []string{"Dunlin, CQL", "Cassandra"},
		column{"statements a second", CQLPrefix + "conditional write, uncontended", rateCell}).String()
	if slices.ContainsFunc(c.Results, ofSingle) {
		singles = c.singleTable().String() + "\n" + singles
	}
	return []pageTable{
		{readme, "headline", headline.String()},
		{performance, "batches", fmt.Sprintf("%s\n%s\n%s", cpu, ratios, rates)},
		{performance, "singles", singles},
	}, problems
}

// ratioTable has Dunlin's CPU ÷ that of each peer, under BatchLoads, which have the titles.
func (c *Compared) ratioTable(titles []string, peers ...string) *table {
	t := &table{rows: [][]string{append([]string{"Dunlin's CPU ÷ that of"}, titles...)}}
	for _, peer := range peers {
		for _, f := range []figure{{name: "servers", of: Result.serverCPU}, {name: "servers and clients", of: Result.totalCPU}} {
			row := []string{peer + ": " + f.name}
			for _, load := range BatchLoads {
				row = append(row, c.ratio(dunlinHTTP, peer, load, f.of)+c.otherRunMark(t, dunlinHTTP, peer, load))
			}
			t.rows = append(t.rows, row)
		}
	}
	return t
}

// grid has a row for each system, of which Dunlin is the first. It reports each cell that lacks a sound measurement.
func (c *Compared) grid(corner string, systems []string, columns []column) (t *table, problems error) {
	header := []string{corner}
	for _, col := range columns {
		header = append(header, col.title)
	}
	t = &table{rows: [][]string{header}}
	lost := figure{of: func(r Result) float64 { return float64(r.Failed + r.Unsent) }}
	for _, system := range systems {
		row := []string{system}
		for _, col := range columns {
			if rounds := c.values(system, col.load, lost); len(rounds) == 0 || slices.Max(rounds) > 0 {
				problems = errors.Join(problems, fmt.Errorf("%q of %q is missing, or had failed or unsent requests", col.load, system))
			}
			row = append(row, col.cell(c, system, col.load)+c.otherRunMark(t, systems[0], system, col.load))
		}
		t.rows = append(t.rows, row)
	}
	return t, problems
}

func transposed(rows [][]string) [][]string {
	columns := make([][]string, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			columns[i] = append(columns[i], cell)
		}
	}
	return columns
}
