package report

import (
	"strings"
	"testing"
)

func TestAddedResultsReplaceOnlyTheirOwnAndKeepTheirRun(t *testing.T) {
	all := Compared{Runs: []Run{{Began: "Sunday", Commit: "gone"}, {Began: "Monday", Commit: "aaa"}}, Results: []Result{
		{Run: "Sunday", System: "Dunlin", Load: Batches, CPU: 17},
		{Run: "Sunday", System: "etcd", Load: SteadyBatches, Offered: 32_000, CPU: 50},
		{Run: "Monday", System: "etcd", Load: Batches, CPU: 32},
		{Run: "Monday", System: "Dunlin", Load: "Read one", CPU: 95},
	}}
	newer := Compared{Runs: []Run{{Began: "Friday", Commit: "bbb"}}, Results: []Result{
		{Run: "Friday", System: "Dunlin", Load: Batches, CPU: 7, ClientCPU: 1},
		{Run: "Friday", System: "Kafka, sync", Load: SteadyBatches, Offered: 15_000, CPU: 28, ClientCPU: 6},
		{Run: "Friday", System: "Kafka, sync", Load: ScatteredBatches, CPU: 57, ClientCPU: 4, Failed: 3},
	}}
	all.Add(&newer)
	all.Add(&newer) // changes nothing
	table := all.Table()
	for _, want := range []string{
		"separate runs",
		"Run [1] of Monday, with the benchmark of commit aaa",
		"Run [2] of Friday, with the benchmark of commit bbb",
		"| Dunlin | 7.00 [2] | – | 8.00 | – |",
		"| Kafka, sync | 28.0 [2] | – | 34.0 | – |",
		"| etcd | 32.0 [1] | 0.22 | – | – |",
		"| Read one | – | 95.0 [1] |",
		"Kafka cannot search",
		"Kafka, sync had 3 failed",
	} {
		if !strings.Contains(table, want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
		}
	}
	if len(all.Runs) != 2 || len(all.Results) != 5 {
		t.Errorf("%d runs and %d results remain, want 2 and 5", len(all.Runs), len(all.Results))
	}
	if got, want := all.legend(Batches), "[1] Monday, commit aaa; [2] Friday, commit bbb"; got != want {
		t.Errorf("the legend is %q, want %q", got, want)
	}
}

func TestABaselineIsComparedWithTheSameClientInEachRound(t *testing.T) {
	var c Compared
	for _, drift := range []float64{1, 3, 2} {
		for _, r := range []Result{{System: "Dunlin, HTTP", CPU: 8}, {System: "Dunlin, CQL", CPU: 10}, {System: "Baseline, CQL", CPU: 20}} {
			r.Load, r.CPU = Batches, r.CPU*drift
			c.Results = append(c.Results, r)
		}
	}
	if want := "| Baseline, CQL | 40.0 (20.0–60.0) | 0.50 (0.50–0.50) |"; !strings.Contains(c.Summary(), want) {
		t.Errorf("the summary lacks %q:\n%s", want, c.Summary())
	}
}
