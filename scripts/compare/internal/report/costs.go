package report

import (
	"fmt"
	"strings"
)

// cost is a figure that is calculated from the steps of one binary.
type cost struct {
	name  string
	value float64
}

// costs returns the figures that a case's steps allow, for the baseline or the candidate.
func (s *Scale) costs(c *Case, which int) (costs []cost) {
	add := func(name string, value float64) { costs = append(costs, cost{name, value}) }
	var peak int64
	for i, pair := range c.Steps {
		step := pair.Sides[which]
		peak = max(peak, step.Memory)
		copies := float64(step.Events) * float64(s.Nodes)
		switch {
		case pair.Name == "load":
			add("events a second", float64(step.Events)/step.Seconds)
		case pair.Name == "settle" && i == 1:
			load := c.Steps[0].Sides[which]
			copies = float64(load.Events) * float64(s.Nodes)
			add("CPU for an event on a replica, with merges and hashing, µs", (load.CPU+step.CPU)*1e6/copies)
			add("merges of a row", float64(load.RowsMerged+step.RowsMerged)/copies)
			add("bytes written for an event, with the log", float64(load.Written+step.Written)/copies)
			add("bytes on disk for an event, after merges", float64(step.Disk)/copies)
		case pair.Name == "steady":
			add("steady: rows that anti-entropy read for 1,000 that were written", 1000*float64(step.RowsRead)/copies)
		case strings.HasPrefix(pair.Name, "expire"):
			add(pair.Name+": CPU for an expired event on a replica, µs", step.CPU*1e6/copies)
		}
	}
	add("peak resident memory of a node, MiB", float64(peak)/(1<<20))
	return costs
}

func (s *Scale) writeCosts(b *strings.Builder, c *Case) {
	candidate := s.costs(c, Candidate)
	if s.Versions[Baseline] == "" {
		b.WriteString("\n| cost | |\n|---|---|\n")
		for _, is := range candidate {
			fmt.Fprintf(b, "| %s | %s |\n", is.name, short(is.value))
		}
		return
	}
	b.WriteString("\n| cost | baseline | candidate | ratio |\n|---|---|---|---|\n")
	for i, was := range s.costs(c, Baseline) {
		is := candidate[i]
		ratio := Ratio([]float64{is.value}, []float64{was.value})
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", is.name, short(was.value), short(is.value), ratio)
	}
}
