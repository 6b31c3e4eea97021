package single

import (
	"context"
	"path/filepath"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// results are those of one run, in the form that "make charts" adds to the published ones.
type results struct {
	report.Compared
	file string
}

func newResults(ctx context.Context, o *options, systems []*system) *results {
	run := report.NewRun(ctx, o.turns, o.each, o.settle)
	run.Nodes, run.Budget = 3, units.FormatSize(o.budget)
	var names []string
	for _, s := range systems {
		names = append(names, s.name)
	}
	run.Versions = servers.Binaries{Dunlin: o.dunlin, Baseline: o.baseline, Dir: o.servers}.Versions(names)
	return &results{report.Compared{Runs: []report.Run{run}}, filepath.Join(o.out, report.SingleFile)}
}

// add saves the file after each load, so that an interrupted run keeps what it has measured.
func (r *results) add(contenders []contender, round int) error {
	for _, c := range contenders {
		c.Run, c.Round = r.Runs[0].Began, round
		r.Results = append(r.Results, c.Result)
	}
	return report.Save(r.file, r.Compared)
}
