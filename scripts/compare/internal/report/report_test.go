package report

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCostsComeFromTheSavedSteps(t *testing.T) {
	scale := Scale{Versions: [2]string{"old", "new"}, Budget: 160 << 20, Nodes: 2, Cases: []Case{{Name: "rows", Steps: []StepPair{
		{Name: "load", Sides: [2]Step{{Events: 1e6, Seconds: 20, CPU: 60}, {Events: 1e6, Seconds: 10, CPU: 30, Memory: 100 << 20}}},
		{Name: "settle", Sides: [2]Step{{CPU: 20, Disk: 160e6}, {CPU: 10, Disk: 80e6, Memory: 90 << 20}}},
		{Name: "steady", Sides: [2]Step{{Events: 1000, RowsRead: 2000}, {Events: 1000, RowsRead: 500}}},
	}}}}
	dir := t.TempDir()
	file := filepath.Join(dir, ScaleFile)
	var read Scale
	if err := errors.Join(Save(file, scale), Read(file, &read), read.Render(dir)); err != nil {
		t.Fatal(err)
	}
	table, _ := os.ReadFile(filepath.Join(dir, "scale.md"))
	for _, want := range []string{
		"**The rows were not checked.**",
		"| events a second | 50,000 | 100,000 | 2.00 |",
		"with merges and hashing, µs | 40.0 | 20.0 | 0.50 |",
		"after merges | 80.0 | 40.0 | 0.50 |",
		"that were written | 1,000 | 250 | 0.25 |",
		"MiB | 0 | 100 | – |",
	} {
		if !strings.Contains(string(table), want) {
			t.Errorf("the table lacks %q:\n%s", want, table)
		}
	}
}

func TestLoadsOfCQLHaveTheirOwnCharts(t *testing.T) {
	dir := t.TempDir()
	compared := Compared{Results: []Result{
		{System: "etcd", Load: "Write", CPU: 1},
		{System: "Cassandra", Load: CQLPrefix + "increment", CPU: 2},
	}}
	if err := compared.Render(dir); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string][2]bool{"cpu.svg": {true, false}, "cql-cpu.svg": {false, true}, "results.md": {true, true}} {
		text, _ := os.ReadFile(filepath.Join(dir, file))
		got := [2]bool{strings.Contains(string(text), "etcd"), strings.Contains(string(text), "Cassandra")}
		if got != want {
			t.Errorf("%s shows etcd and Cassandra: %v, want %v", file, got, want)
		}
	}
}

func TestComparisonShowsWritesFirstWithDirectionAndRange(t *testing.T) {
	dir := t.TempDir()
	compared := Compared{Results: []Result{
		{System: "etcd", Load: "Read one", CPU: 1},
		{System: "Cassandra", Load: "Write one", CPU: 30, JIT: 10},
		{System: "Cassandra", Load: "Write one", CPU: 90, JIT: 10},
	}}
	if err := compared.Render(dir); err != nil {
		t.Fatal(err)
	}
	for file, wants := range map[string][]string{
		"cpu.svg":    {"Write one", "lower is better", "60.0 (30.0–90.0)", "Read one"},
		"results.md": {"| Write one | – | 60.0 (30.0–90.0) |\n| Read one | 1.00 | – |", "JIT", "| Write one | 17.5 (10.0–25.0) |"},
	} {
		text, _ := os.ReadFile(filepath.Join(dir, file))
		rest := string(text)
		for _, want := range wants {
			_, after, found := strings.Cut(rest, want)
			if !found {
				t.Fatalf("%s lacks %q, or has it too early:\n%s", file, want, text)
			}
			rest = after
		}
	}
}

func TestOpenLoopsShowWhatFailed(t *testing.T) {
	dir := t.TempDir()
	compared := Compared{Results: []Result{
		{System: "etcd", Load: "Write", PerSecond: 1},
		{System: "Dunlin", Load: OpenPrefix + "batches", Offered: 5000, PerSecond: 4000, P50: 1, P99: 20, P999: 300, Failed: 4, Unsent: 5, Sealed: 600, Merged: 700, CPU: 8, ClientCPU: 3, Written: 900},
	}}
	if err := compared.Render(dir); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"results.md":    "| Dunlin | 5,000 | 4,000 | 1.00 | 20.0 | 300 | 4 | 5 | 600 | 700 | 8.00 | 3.00 | 900 |",
		"open-loop.svg": "p99.9",
	} {
		if text, _ := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q:\n%s", file, want, text)
		}
	}
	if text, _ := os.ReadFile(filepath.Join(dir, "throughput.svg")); strings.Contains(string(text), OpenPrefix) {
		t.Error("the chart of top rates shows an open loop")
	}
}

func TestFileWithoutOpenLoopsRenders(t *testing.T) {
	file := filepath.Join(t.TempDir(), ComparedFile)
	const text = `{"runs": [{"each": "20s"}], "results": [{"system": "etcd", "load": "Write", "per_second": 7, "other_systems_cores": 0.2}]}`
	var compared Compared
	if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), Read(file, &compared), compared.Render(t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if table := compared.Table(); !strings.Contains(table, "Three nodes") || !strings.Contains(table, "| Write | 7.00 |") || strings.Contains(table, "open loop") {
		t.Errorf("the table is wrong:\n%s", table)
	}
}

func TestMemoryIsShownByLoadAndAColdJVMIsNamed(t *testing.T) {
	dir := t.TempDir()
	compared := Compared{
		Runs:    []Run{{Budget: "1506MiB", Warmups: []Warmup{{"Cassandra", "Read one", 90, true}, {"Cassandra", "Write one", 240, false}}}},
		Results: []Result{{System: "JetStream", Load: "Read one", Memory: 420}, {System: "JetStream", Load: "Write one", Memory: 144}},
	}
	if err := compared.Render(dir); err != nil {
		t.Fatal(err)
	}
	for file, wants := range map[string][]string{
		"memory.svg": {">144<", ">420<"},
		"results.md": {"1506MiB", "was warm after 90 s", "was not warm** after 240 s", "| Write one | 144 |\n| Read one | 420 |"},
	} {
		text, _ := os.ReadFile(filepath.Join(dir, file))
		for _, want := range wants {
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %q:\n%s", file, want, text)
			}
		}
	}
}
