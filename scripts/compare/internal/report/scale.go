package report

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Scale is the result of the benchmark of scale.
type Scale struct {
	Machine  string    `json:"machine"`
	Versions [2]string `json:"versions"` // the baseline's is empty if there was none
	Budget   int64     `json:"memory_budget_bytes"`
	Nodes    int       `json:"nodes"`
	Cases    []Case    `json:"cases"`
}

// Case is one load, and the steps that were finished with it.
type Case struct {
	Name  string     `json:"name"`
	Size  string     `json:"size"`
	Runs  string     `json:"overridden_sizes,omitempty"`
	Steps []StepPair `json:"steps"`
}

// StepPair is a step of both binaries.
type StepPair struct {
	Name      string  `json:"name"`
	Sides     [2]Step `json:"sides"`
	ClientCPU float64 `json:"client_cpu_seconds"` // of the benchmark itself
}

// Step is what one binary did in a step. All but Memory are sums over its nodes.
type Step struct {
	Seconds      float64 `json:"seconds"`
	CPU          float64 `json:"cpu_seconds"`
	Events       int64   `json:"events,omitempty"` // written, deleted, backed up or checked
	Written      int64   `json:"written_bytes"`
	Sent         int64   `json:"sent_bytes"` // between nodes
	RowsRead     int64   `json:"antientropy_rows_read"`
	LeavesHashed int64   `json:"leaves_hashed"`
	RowsMerged   int64   `json:"rows_merged"`
	Memory       int64   `json:"peak_resident_bytes"`
	Retries      int64   `json:"retried_requests,omitempty"`
	PointCPU     float64 `json:"point_read_us,omitempty"`
	PageCPU      float64 `json:"page_us,omitempty"`
	BackupBytes  int64   `json:"backup_bytes,omitempty"`
	// The state at the step's end.
	Disk  int64 `json:"disk_bytes"`
	Files int64 `json:"files"`
	Runs  int64 `json:"runs"`
	// NeededBudget is the memory budget that a node has named because of its files, if any.
	NeededBudget int64 `json:"needed_budget_bytes,omitempty"`

	Unfinished bool     `json:"unfinished,omitempty"`
	Notes      []string `json:"notes,omitempty"`
}

// Note records something unusual.
func (s *Step) Note(text string) { s.Notes = append(s.Notes, text) }

func (s *Step) remarks() string {
	remarks := slices.Clone(s.Notes)
	add := func(value float64, format string) {
		if value > 0 {
			remarks = append(remarks, fmt.Sprintf(format, whole(value)))
		}
	}
	add(float64(s.Events), "events: %s")
	add(s.PointCPU, "%s µs a point read")
	add(s.PageCPU, "%s µs a page")
	add(float64(s.BackupBytes)/1e3, "%s KB stored")
	add(float64(s.LeavesHashed), "%s leaves hashed")
	add(float64(s.RowsRead), "%s rows read by anti-entropy")
	add(float64(s.NeededBudget>>20), "the node names a budget of %s MiB")
	add(float64(s.Retries), "%s requests retried")
	if s.Unfinished {
		remarks = append(remarks, "NOT FINISHED")
	}
	return strings.Join(remarks, "; ")
}

// whole formats a number without a fraction.
func whole(v float64) string {
	if v >= 100 {
		return short(v)
	}
	return fmt.Sprintf("%.0f", v)
}

// lines formats a step of each side. format takes the step's name, and then all its figures.
func (s *Scale) lines(p *StepPair, format string) (text string) {
	for which, step := range p.Sides {
		name := p.Name
		if s.Versions[which] == "" {
			continue
		}
		if which == Baseline {
			name += " (baseline)"
		}
		text += fmt.Sprintf(format, name, short(step.Seconds), short(step.CPU), short(float64(step.Disk)/1e6), short(float64(step.Sent)/1e6),
			whole(float64(step.Files)), step.Runs, step.Memory>>20, float64(step.Memory)/float64(s.Budget), step.remarks())
	}
	return text
}

// Progress describes the latest step.
func (s *Scale) Progress() string {
	c := &s.Cases[len(s.Cases)-1]
	return s.lines(&c.Steps[len(c.Steps)-1], c.Name+": %-18s %6s s, CPU %6s s, disk %6s MB, sent %5s MB, %6s files, %3d runs, %3d MiB (%.2f of the budget)  %s\n")
}

// Table returns the steps and the goals as Markdown.
func (s *Scale) Table() string {
	var b strings.Builder
	if s.Versions[Baseline] != "" {
		fmt.Fprintf(&b, "Baseline: %s. ", s.Versions[Baseline])
	}
	fmt.Fprintf(&b, "Candidate: %s. Nodes before a join: %d, with a budget of %d MiB. Machine: %s.\n", s.Versions[Candidate], s.Nodes, s.Budget>>20, s.Machine)
	for i := range s.Cases {
		c := &s.Cases[i]
		fmt.Fprintf(&b, "\n**%s:%s**. ", c.Name, c.Size)
		if c.find("check", 0) < 0 {
			b.WriteString("**The rows were not checked.**\n")
		} else {
			b.WriteString("Every row was checked.\n")
		}
		b.WriteString("\n| step | wall, s | CPU, s | on disk, MB | sent, MB | files | runs | peak memory, MiB | ÷ budget | |\n|---|---|---|---|---|---|---|---|---|---|\n")
		for j := range c.Steps {
			b.WriteString(s.lines(&c.Steps[j], "| %s | %s | %s | %s | %s | %s | %d | %d | %.2f | %s |\n"))
		}
		writeRows(&b, s.goals(c))
	}
	return b.String()
}

// Render writes the table into a directory.
func (s *Scale) Render(dir string) error {
	return os.WriteFile(filepath.Join(dir, "scale.md"), []byte(s.Table()), 0o644)
}

// Growth returns the steps of two cases, which are 1x and 10x, as the lines of Go benchmarks.
func (s *Scale) Growth() string {
	var b strings.Builder
	for i, factor := range []int{1, 10} {
		c := &s.Cases[i]
		files := c.Steps[max(c.find("settle", 0), 0)].Sides[Candidate].Files
		seen := map[string]bool{}
		for _, p := range c.Steps {
			name := p.Name
			if seen[name] {
				name += "-again"
			}
			seen[name] = true
			fmt.Fprintf(&b, "BenchmarkGrowthScale/%s-%s/%dx 1 %.0f cpu-ns/op %d n\n", c.Name, name, factor, p.Sides[Candidate].CPU*1e9, files)
		}
	}
	return b.String()
}

// find returns the index of the first step with a name, from an index on, or -1.
func (c *Case) find(name string, from int) int {
	for i := from; i < len(c.Steps); i++ {
		if c.Steps[i].Name == name {
			return i
		}
	}
	return -1
}

// total returns a row with the sum of a figure over some steps.
func (s *Scale) total(name string, steps []StepPair, of func(*Step) float64) row {
	r := row{name: name}
	for which := range r.values {
		for i := range steps {
			r.values[which] += of(&steps[i].Sides[which])
			if steps[i].Sides[which].Unfinished {
				r.name += fmt.Sprintf("; the %s did not finish", SideNames[which])
			}
		}
		if s.Versions[which] == "" {
			r.values[which] = math.NaN()
		}
	}
	r.ratio = r.values[Candidate] / r.values[Baseline]
	return r
}

// ratioGoals has the limits of candidate ÷ release 0.3, by case and figure.
var ratioGoals = map[string]map[string]float64{
	"scattered": {"event": 0.85, "disk": 1.05, "join bytes": 0.2, "join": 0.25},
	"grouped":   {"event": 0.7, "disk": 1.05},
	"third":     {"disk": 1.05, "join bytes": 0.2, "join": 0.25},
	"windows":   {"backup": 0.25},
	"files":     {"start": 0.05},
}

// goals returns the figures that the case's steps allow.
func (s *Scale) goals(c *Case) (rows []row) {
	add := func(goal, name string, first, last int, of func(*Step) float64) {
		r := s.total(name, c.Steps[first:last+1], of)
		if s.Versions[Baseline] != "" {
			r.ratioMax = ratioGoals[c.Name][goal]
		}
		rows = append(rows, r)
	}
	cpu := func(s *Step) float64 { return s.CPU }
	for i, p := range c.Steps {
		if !strings.HasPrefix(p.Name, "expire") {
			continue
		}
		ingest := s.total("", c.Steps[:min(max(c.find("settle", 0), 0), 1)+1], cpu).values[Candidate] / float64(c.Steps[0].Sides[Candidate].Events)
		add("", p.Name+": CPU to expire an event ÷ to ingest one", i, i, func(s *Step) float64 { return s.CPU / float64(s.Events) / ingest })
		rows[len(rows)-1].valueMax = 0.5
	}
	if c.find("settle", 0) == 1 {
		events := float64(c.Steps[0].Sides[Candidate].Events) * float64(s.Nodes)
		add("event", "CPU for an event on a replica, with merges and hashing, µs", 0, 1, func(s *Step) float64 { return s.CPU * 1e6 / events })
		add("", "merges of a row", 0, 1, func(s *Step) float64 { return float64(s.RowsMerged) / events })
		add("", "bytes written for an event, with the log", 0, 1, func(s *Step) float64 { return float64(s.Written) / events })
		add("disk", "bytes on disk for an event, after merges", 1, 1, func(s *Step) float64 { return float64(s.Disk) / events })
		add("", "rows read for hashing, sealed or not ÷ rows written", 0, 1, func(s *Step) float64 { return float64(s.RowsRead) / events })
		rows[len(rows)-1].valueMax = 0.1
		add("", "Merkle leaves hashed", 0, 1, func(s *Step) float64 { return float64(s.LeavesHashed) })
	}
	if i := c.find("kill", 0); i >= 0 && c.find("sweep", i) == i+1 {
		add("start", "CPU of a start and its sweep, s", i, i+1, cpu)
	}
	if i := c.find("join", 0); i >= 0 {
		add("join bytes", "bytes sent in a join, MB", i, i, func(s *Step) float64 { return float64(s.Sent) / 1e6 })
		add("join", "CPU of a join, s", i, i, cpu)
		if c.find("settle", i) == i+1 {
			add("", "… with the merges and hashing that follow", i, i+1, cpu)
		}
	}
	if i := c.find("backup", c.find("backup", 0)+1); i >= 0 {
		add("backup", "CPU of the second backup, with the command, s", i, i, cpu)
	}
	rows = append(rows, s.peakMemory(c))
	if n := len(c.Steps); n > 0 && c.Steps[n-1].Sides[Candidate].NeededBudget > 0 {
		peak := &rows[len(rows)-1]
		peak.valueMax = 0
		share := peak.values[Candidate] * float64(s.Budget) / float64(c.Steps[n-1].Sides[Candidate].NeededBudget)
		rows = append(rows, row{name: "… ÷ the budget that the node names", values: [2]float64{math.NaN(), share}, ratio: math.NaN(), valueMax: 1})
	}
	return rows
}

func (s *Scale) peakMemory(c *Case) row {
	r := row{name: "peak resident memory of a node ÷ budget", values: [2]float64{math.NaN(), math.NaN()}, valueMax: 1.25}
	for which := range r.values {
		var peak int64
		for _, p := range c.Steps {
			peak = max(peak, p.Sides[which].Memory)
		}
		if peak > 0 {
			r.values[which] = float64(peak) / float64(s.Budget)
		}
	}
	r.ratio = r.values[Candidate] / r.values[Baseline]
	return r
}
