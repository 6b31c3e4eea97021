package config

import (
	"log/slog"

	"github.com/dunlindb/dunlin/config/internal/machine"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/node"
)

// LogMemory logs one line of advice if the memory budget does not suit the machine.
func (c Config) LogMemory(log *slog.Logger) {
	if available, err := machine.Memory(); err == nil {
		adviseOnMemory(log, c.Node.Storage.MemoryBudget, available)
	}
}

// muchLarger is how many times the default budget a machine must have for the default to be a waste.
const muchLarger = 16

func adviseOnMemory(log *slog.Logger, budget, available int64) {
	log = log.With("budget", units.FormatSize(budget), "available", units.FormatSize(available>>20<<20))
	switch {
	case budget > available:
		log.Warn("memory.budget is more than the machine or cgroup has, so the node may be killed under load: lower it, for example to 50%")
	case budget == node.DefaultConfig().Storage.MemoryBudget && available/muchLarger >= budget:
		log.Info("this node uses a small part of the machine's memory: for larger caches and more concurrent requests, raise memory.budget, for example with --memory-budget 25%")
	}
}
