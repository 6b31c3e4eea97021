package config

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/machine"
)

func TestMemoryIsBytesOrAShare(t *testing.T) {
	available := func() (int64, error) { return 64 << 30, nil }
	for text, want := range map[string]int64{"25%": 16 << 30, " 12.5 % ": 8 << 30, "100%": 64 << 30, "8GiB": 8 << 30, "2TiB": 2 << 40} {
		if got, err := parseShare(text, available); got != want || err != nil {
			t.Errorf("%q: %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"0%", "-5%", "101%", "NaN%", "%", "25%%", "1GiB%", "half"} {
		if got, err := parseShare(text, available); err == nil {
			t.Errorf("%q is read as %d", text, got)
		}
	}
	if got, err := parseShare("25%", func() (int64, error) { return 0, errors.ErrUnsupported }); err == nil {
		t.Errorf("a share of unknown memory is %d", got)
	}
}

func TestAShareWorksInFileEnvironmentAndFlag(t *testing.T) {
	available, err := machine.Memory()
	if err != nil {
		t.Skip(err)
	}
	check := func(c Config, err error) {
		t.Helper()
		if got := c.Node.Storage.MemoryBudget; err != nil || got > available/2 || got <= available/2-1<<20 {
			t.Errorf("half of %d is %d, %v", available, got, err)
		}
	}
	check(load(t, "memory:\n  budget: 50%\n", nil))
	check(load(t, "", []string{"DUNLIN_MEMORY_BUDGET=50%"}))
	check(load(t, "", nil, "--memory-budget", "50%"))
}

// onMachine gives the test a machine with so much memory; 0: it cannot be found out.
func onMachine(t *testing.T, bytes int64) {
	t.Cleanup(func() { availableMemory = machine.Memory })
	availableMemory = func() (int64, error) {
		if bytes == 0 {
			return 0, errors.New("find the machine's memory: no /proc")
		}
		return bytes, nil
	}
}

func TestTheDefaultBudgetFollowsTheMachine(t *testing.T) {
	for _, c := range []struct {
		available, budget int64
		reason            string
	}{
		{0, 160 << 20, "no /proc"},
		{512 << 20, 160 << 20, "the least"},
		{2560 << 20, 160 << 20, "1/16 of"},
		{16<<30 - 12345, 1023 << 20, "1/16 of"},
		{32 << 30, 2 << 30, "1/16 of"},
		{1 << 40, 2 << 30, "the largest"},
	} {
		onMachine(t, c.available)
		for _, file := range []string{"zone: a", "memory: {budget: auto}"} {
			cfg, values, err := Explain(inDir(t, file), nil)
			if got := cfg.Node.Storage.MemoryBudget; err != nil || got != c.budget {
				t.Fatalf("%q with %d bytes: a budget of %d, %v; want %d", file, c.available, got, err, c.budget)
			}
			shown := values[slices.IndexFunc(values, func(v Value) bool { return v.Key == "memory.budget" })]
			if shown.Text != units.FormatSize(c.budget) || !strings.Contains(shown.Reason, c.reason) {
				t.Errorf("%q with %d bytes is shown as %+v, want the reason %q", file, c.available, shown, c.reason)
			}
		}
	}
}

func TestGeneratedFilesDoNotDependOnTheMachine(t *testing.T) {
	onMachine(t, 1<<30)
	small := Example() + reference()
	onMachine(t, 1<<40)
	if Example()+reference() != small || Default().Node.Storage.MemoryBudget != autoBudgetMin {
		t.Error("the example, the reference or Default changes with the machine's memory")
	}
}

func TestTheLogExplainsTheBudget(t *testing.T) {
	for _, c := range []struct {
		available   int64
		given, want string
	}{
		{16 << 30, "auto", `budget=1GiB reason="1/16 of`},
		{64 << 30, "160MiB", `as configured" budget=160MiB`},
		{0, "160MiB", `as configured" budget=160MiB`},
		{4 << 30, "8GiB", "level=WARN"},
		{128 << 20, "auto", "level=WARN"},
	} {
		onMachine(t, c.available)
		cfg, err := load(t, "", nil, "--memory-budget", c.given)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		cfg.LogMemory(slog.New(slog.NewTextHandler(&out, nil)))
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("%s of %d: %q, want %q", c.given, c.available, &out, c.want)
		}
	}
}
