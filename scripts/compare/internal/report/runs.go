package report

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Run is the circumstances of the results that one command has measured.
type Run struct {
	Began    string   `json:"began"`  // identifies the run
	Commit   string   `json:"commit"` // of the benchmark, and so of its method
	Machine  string   `json:"machine"`
	Versions []string `json:"versions"`
	Nodes    int      `json:"nodes"`           // of each system
	Budget   string   `json:"memory_budget"`   // of a node of Dunlin
	Turns    int      `json:"turns,omitempty"` // of a system in a round; 0: it ran alone, for Each or Open
	Each     string   `json:"each"`            // the duration of a turn
	Open     string   `json:"open,omitempty"`
	Settle   string   `json:"settle,omitempty"` // the least wait for later work, after a round of writes
	Warmups  []Warmup `json:"jvm_warmups,omitempty"`
}

// NewRun describes a run that begins now, except for its systems.
func NewRun(ctx context.Context, turns int, each, settle time.Duration) Run {
	commit, _ := exec.CommandContext(ctx, "git", "describe", "--always", "--dirty", "--abbrev=8").Output() // an archive has none
	return Run{
		Began: time.Now().UTC().Format(time.RFC3339), Commit: strings.TrimSpace(string(commit)), Machine: Machine(),
		Turns: turns, Each: each.String(), Settle: settle.String(),
	}
}

// Add takes in the results of newer runs. They replace those of the same system and load, and those of
// the same open loop at another rate. A run without results is forgotten.
func (c *Compared) Add(newer *Compared) {
	c.Results = slices.DeleteFunc(c.Results, func(old Result) bool {
		return slices.ContainsFunc(newer.Results, func(r Result) bool {
			return r.Load == old.Load && (r.System == old.System || r.Offered != old.Offered)
		})
	})
	c.Results = append(c.Results, newer.Results...)
	c.Runs = slices.DeleteFunc(c.Runs, func(old Run) bool {
		return slices.ContainsFunc(newer.Runs, func(run Run) bool { return run.Began == old.Began })
	})
	c.Runs = slices.DeleteFunc(append(c.Runs, newer.Runs...), func(run Run) bool {
		return !slices.ContainsFunc(c.Results, func(r Result) bool { return r.Run == run.Began })
	})
}

// runMark is what tells the figures of a run from those of the others, if there are others.
func (c *Compared) runMark(run int) string {
	if len(c.Runs) == 1 {
		return ""
	}
	return fmt.Sprintf(" [%d]", run+1)
}

// mark returns the runMark of a system's results under a load, or "" if there are none.
func (c *Compared) mark(system, load string) string {
	for _, r := range c.Results {
		run := slices.IndexFunc(c.Runs, func(run Run) bool { return run.Began == r.Run })
		if r.System == system && r.Load == load && run >= 0 {
			return c.runMark(run)
		}
	}
	return ""
}

// legend names the runs that have measured a load, in one line.
func (c *Compared) legend(load string) string {
	var runs []string
	for i, run := range c.Runs {
		if slices.ContainsFunc(c.Results, func(r Result) bool { return r.Load == load && r.Run == run.Began }) {
			day, _, _ := strings.Cut(run.Began, "T")
			runs = append(runs, fmt.Sprintf("%s %s, commit %s", c.runMark(i), day, run.Commit))
		}
	}
	return strings.TrimSpace(strings.Join(runs, ";"))
}

// writeRuns writes a paragraph for each run.
func (c *Compared) writeRuns(b *strings.Builder) {
	if len(c.Runs) > 1 {
		b.WriteString("**The figures come from separate runs**, whose numbers are in square brackets. A machine's speed drifts between runs.\n\n")
	}
	for i, run := range c.Runs {
		nodes := "Three nodes"
		if run.Nodes == 1 {
			nodes = "One node"
		}
		fmt.Fprintf(b, "Run%s of %s, with the benchmark of commit %s: %s.\n", c.runMark(i), run.Began, run.Commit, strings.Join(run.Versions, ", "))
		fmt.Fprintf(b, "%s of each, and their clients, on one machine: %s.\n", nodes, run.Machine)
		if run.Turns > 0 {
			fmt.Fprintf(b, "A round had %d turns of %s for each system. After writes, it waited at least %s for later work.\n", run.Turns, run.Each, run.Settle)
		}
		fmt.Fprintf(b, "Dunlin had a memory budget of %s.\n", run.Budget)
		if slices.ContainsFunc(c.Results, func(r Result) bool { return r.Run == run.Began && r.Load == MergedBatches }) {
			b.WriteString("The load with merges has its own turns and budget.\n")
		}
		for _, w := range run.Warmups {
			fmt.Fprintln(b, w)
		}
		b.WriteByte('\n')
	}
}
