package report

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// row is a line of the table. A figure that was not measured is NaN.
type row struct {
	name   string
	values [2]float64
	ratio  float64 // candidate ÷ baseline
	// At most one of these is set: the goal for the ratio, or for the candidate's value.
	ratioMax, valueMax float64
}

func (r row) atMost(ratio float64) row {
	r.ratioMax = ratio
	return r
}

func (r row) valueAtMost(value float64) row {
	r.valueMax = value
	return r
}

// goal says what the goal is, and whether it was met.
func (r row) goal() string {
	what, got, limit := "ratio", r.ratio, r.ratioMax
	if r.valueMax > 0 {
		what, got, limit = "candidate", r.values[Candidate], r.valueMax
	}
	verdict := "**missed**"
	switch {
	case limit == 0:
		return ""
	case math.IsNaN(got):
		verdict = "not measured"
	case got <= limit:
		verdict = "met"
	}
	return fmt.Sprintf("%s ≤ %g: %s", what, limit, verdict)
}

// inTurns is a row of figures that were measured in turns. Its ratio is the median of the
// turns' ratios, in which the machine's drift cancels.
func inTurns(name string, baseline, candidate []float64) row {
	var ratios []float64
	for i := range min(len(baseline), len(candidate)) {
		ratios = append(ratios, candidate[i]/baseline[i])
	}
	return row{name: name, values: [2]float64{Median(baseline), Median(candidate)}, ratio: Median(ratios)}
}

func (l *Load) series(name string, of func(*Side) []float64) row {
	return inTurns(name, of(&l.Sides[Baseline]), of(&l.Sides[Candidate]))
}

// figure is a row of one number for each side. 0 means that the run did not get so far.
func (l *Load) figure(name string, of func(*Side) float64) row {
	r := row{name: name}
	for i := range r.values {
		if r.values[i] = of(&l.Sides[i]); r.values[i] == 0 {
			r.values[i] = math.NaN()
		}
	}
	r.ratio = r.values[Candidate] / r.values[Baseline]
	return r
}

func (l *Load) complete() bool {
	return l.Sides[Baseline].Verified > 0 && l.Sides[Candidate].Verified > 0
}

func (l *Load) rows(budget int64) []row {
	nodeGoal, storeGoal, pageGoal := 0.6, 0.0, 1.0
	if l.CQL {
		nodeGoal, storeGoal, pageGoal = 0, 0.6, 2
	}
	return []row{
		l.figure("CPU for an event, with merges and hashing, µs", func(s *Side) float64 { return s.total().CPUEach() }).atMost(nodeGoal),
		l.figure("… without the hashing that was put off", func(s *Side) float64 { return s.ingest().CPUEach() }),
		l.figure("… the store's part of that", func(s *Side) float64 { return s.ingest().CPUEach() * s.StoreShare }).atMost(storeGoal),
		l.figure("CPU for an event, last quarter ÷ at a tenth of the size", func(s *Side) float64 { return s.growth(Turn.CPUEach) }).valueAtMost(1.3),
		l.figure("… the same for the client, which shows the machine's drift", func(s *Side) float64 { return s.growth(Turn.clientCPUEach) }),
		l.series("events a second", func(s *Side) []float64 { return each(s.Turns, Turn.perSecond) }),
		l.series("p99 of a batch, ms", func(s *Side) []float64 { return each(s.Turns, Turn.p99) }),
		l.figure("bytes written for an event on a replica, with the log", func(s *Side) float64 { return s.ingest().writtenEach() }),
		l.figure("bytes on disk for an event on a replica", func(s *Side) float64 { return s.DiskBytes }).atMost(0.6),
		l.figure("… ÷ `zstd -3` of the JSON", func(s *Side) float64 { return s.DiskBytes / l.ZstdBytes }).valueAtMost(1.7),
		l.figure("rows that anti-entropy read ÷ rows written", func(s *Side) float64 { return s.RowsRead / 3 / float64(s.ingest().Events) }),
		l.series("CPU for a point read after merges, µs", func(s *Side) []float64 { return s.ReadsAfter.One }).atMost(0.9),
		l.series("… between turns", func(s *Side) []float64 { return s.ReadsDuring.One }),
		l.series("CPU for a page of up to 100 after merges, µs", func(s *Side) []float64 { return s.ReadsAfter.Page }).atMost(pageGoal),
		l.series("… between turns", func(s *Side) []float64 { return s.ReadsDuring.Page }),
		l.figure("… after the worst turn", func(s *Side) float64 { return slices.Max(append([]float64{0}, s.ReadsDuring.Page...)) }),
		l.figure("peak resident memory of a node, MiB", func(s *Side) float64 { return float64(s.Memory) / (1 << 20) }).valueAtMost(float64(budget >> 20)),
		l.series("ready after `kill -9`, s", func(s *Side) []float64 { return s.Starts }).atMost(2),
	}
}

func (s *Sustained) singleRows() []row {
	series := func(name string, of func(Turn) float64) row {
		var values [2][]float64
		for _, pair := range s.Single {
			for i, t := range pair {
				values[i] = append(values[i], of(t))
			}
		}
		return inTurns(name, values[Baseline], values[Candidate])
	}
	return []row{
		series("CPU of the nodes for an event, µs", Turn.CPUEach).atMost(0.5),
		series("CPU of the client for an event, µs", Turn.clientCPUEach),
		series("events a second", Turn.perSecond),
		series("p99, ms", Turn.p99),
	}
}

func (s *Sustained) steadyRows() (rows []row) {
	for _, r := range s.Steady {
		nan := math.NaN()
		name := fmt.Sprintf("rows read ÷ written, in %.1f minutes, with %s stored", r.Seconds/60, short(float64(r.Stored)))
		rows = append(rows,
			row{name: name, values: [2]float64{nan, r.RowsRead / float64(r.Written)}, ratio: nan, valueMax: 1.5},
			// Reading nothing is no achievement if nothing gets compared.
			row{name: "… longest that a range had gone unverified, at the end, s", values: [2]float64{nan, r.Unverified}, ratio: nan},
		)
	}
	return rows
}

// Table returns the results and their goals as Markdown.
func (s *Sustained) Table() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Baseline: %s. Candidate: %s. Three nodes of each, with a budget of %d MiB, and their clients on one machine: %s.\n",
		s.Versions[Baseline], s.Versions[Candidate], s.Budget>>20, s.Machine)
	for i := range s.Loads {
		l := &s.Loads[i]
		turns := l.Sides[Candidate].Turns
		fmt.Fprintf(&b, "\n**%s**: %.2f GB of JSON in %d turns. An event has %.0f bytes, and %.1f after `zstd -3`. ",
			l.Name, l.gigabytes(turns), len(turns), l.JSONBytes, l.ZstdBytes)
		if l.complete() {
			fmt.Fprintf(&b, "%s events were read back and compared. Merkle leaves left unhashed: %.0f and %.0f.\n",
				short(float64(l.Sides[Candidate].Verified)), l.Sides[Baseline].DirtyLeaves, l.Sides[Candidate].DirtyLeaves)
		} else {
			b.WriteString("**The run is incomplete**, and its data was not verified.\n")
		}
		writeRows(&b, l.rows(s.Budget))
	}
	if len(s.Single) > 0 {
		fmt.Fprintf(&b, "\n**single**: appends from 256 callers of each side's Go client, in %d turns.\n", len(s.Single))
		writeRows(&b, s.singleRows())
	}
	if len(s.Steady) > 0 {
		b.WriteString("\n**steady**: anti-entropy under 400 scattered events a second.\n")
		writeRows(&b, s.steadyRows())
	}
	return b.String()
}

func writeRows(b *strings.Builder, rows []row) {
	b.WriteString("\n| | baseline | candidate | ratio | goal |\n|---|---|---|---|---|\n")
	for _, r := range rows {
		if math.IsNaN(r.values[Candidate]) && r.goal() == "" {
			continue
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s |\n", r.name, short(r.values[Baseline]), short(r.values[Candidate]), short(r.ratio), r.goal())
	}
}
