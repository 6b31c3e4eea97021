package config

import (
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/machine"
)

// autoBudget is the value of memory.budget that follows the machine. It is the default.
const autoBudget = "auto"

// The automatic budget is a small share, because the node may not be alone on its machine.
// The upper limit keeps the start after a crash short.
const (
	autoBudgetShare = 16
	autoBudgetMin   = 160 << 20
	autoBudgetMax   = 2 << 30
)

// availableMemory is a variable so that tests do not depend on their machine.
var availableMemory = machine.Memory

// chooseBudget returns the automatic budget, in whole MiB, and the reason for it.
func chooseBudget(memory func() (int64, error)) (budget int64, reason string) {
	available, err := memory()
	if err != nil {
		return autoBudgetMin, fmt.Sprintf("the least automatic budget, after a failure to %v", err)
	}
	share := available / autoBudgetShare >> 20 << 20
	rule := fmt.Sprintf("1/%d of the %s of this machine or cgroup", autoBudgetShare, units.Bytes(uint64(available)))
	switch {
	case share < autoBudgetMin:
		return autoBudgetMin, "the least automatic budget, which is more than " + rule
	case share > autoBudgetMax:
		return autoBudgetMax, "the largest automatic budget, which is less than " + rule
	}
	return share, rule
}

// setBudget reads memory.budget: a size, a share of the memory, or autoBudget.
func (c *Config) setBudget(text string) (err error) {
	if available, err := availableMemory(); err == nil {
		c.Node.Storage.MachineMemory = available
	}
	if strings.EqualFold(strings.TrimSpace(text), autoBudget) {
		c.Node.Storage.MemoryBudget, c.budgetReason = chooseBudget(availableMemory)
		return nil
	}
	c.Node.Storage.MemoryBudget, err = parseShare(text, availableMemory)
	if err != nil {
		return fmt.Errorf("%w; or give %s", err, autoBudget)
	}
	return nil
}

// LogMemory logs the memory budget and the reason for it, and warns unless the machine has twice as much.
func (c Config) LogMemory(log *slog.Logger) {
	log = log.With("budget", units.FormatSize(c.Node.Storage.MemoryBudget))
	if heaps := os.Getenv("MALLOC_ARENA_MAX"); heaps != "" { // each retains memory outside the budget
		log = log.With("c_heaps", heaps)
	}
	available, err := availableMemory()
	switch {
	case err == nil && c.Node.Storage.MemoryBudget > available:
		log.Warn("memory.budget is more than the machine or cgroup has, so the node may be killed under load: lower it, for example to 50%",
			"available", units.FormatSize(available>>20<<20))
	case err == nil && c.Node.Storage.MemoryBudget > available/2:
		log.Warn("memory.budget is more than half of what the machine or cgroup has. The budget is no hard limit, so the node may be killed under load: "+
			"lower the budget, or raise the limit to twice the budget", "available", units.FormatSize(available>>20<<20))
	case c.budgetReason != "":
		log.Info("memory.budget is automatic: set it to 25% on a dedicated machine, or to a size where several nodes share one", "reason", c.budgetReason)
	default:
		log.Info("memory.budget is as configured")
	}
}
