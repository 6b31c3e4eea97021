package config

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/config/internal/machine"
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

func TestAdviceOnMemory(t *testing.T) {
	for _, c := range []struct {
		budget, available int64
		want              string
	}{
		{160 << 20, 64 << 30, "--memory-budget 25%"},
		{160 << 20, 1 << 30, ""},
		{256 << 20, 64 << 30, ""}, // the operator has chosen
		{8 << 30, 4 << 30, "level=WARN"},
	} {
		var out strings.Builder
		adviseOnMemory(slog.New(slog.NewTextHandler(&out, nil)), c.budget, c.available)
		if got := out.String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%d of %d: %q, want %q", c.budget, c.available, got, c.want)
		}
	}
}
