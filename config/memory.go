package config

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/machine"
	"github.com/dunlindb/dunlin/node"
)

// parseMemory reads a number of bytes, or a percentage of the available memory.
func parseMemory(text string, available func() (int64, error)) (int64, error) {
	number, isShare := strings.CutSuffix(strings.TrimSpace(text), "%")
	if !isShare {
		n, err := parseBytes(text)
		if err != nil {
			return 0, fmt.Errorf("%w, or a percentage of the machine's memory such as 25%%", err)
		}
		return n, nil
	}
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !(percent > 0 && percent <= 100) {
		return 0, fmt.Errorf("is %q: give a percentage above 0%% and up to 100%%", text)
	}
	total, err := available()
	if err != nil {
		return 0, fmt.Errorf("is %q: give a number of bytes instead: %w", text, err)
	}
	return int64(float64(total)*percent/100) >> 20 << 20, nil
}

// LogMemory logs one line of advice if the memory budget does not suit the machine.
func (c Config) LogMemory(log *slog.Logger) {
	if available, err := machine.Memory(); err == nil {
		adviseOnMemory(log, c.Node.Storage.MemoryBudget, available)
	}
}

// muchLarger is how many times the default budget a machine must have for the default to be a waste.
const muchLarger = 16

func adviseOnMemory(log *slog.Logger, budget, available int64) {
	log = log.With("budget", shortBytes(budget), "available", shortBytes(available>>20<<20))
	switch {
	case budget > available:
		log.Warn("memory.budget is more than the machine or cgroup has, so the node may be killed under load: lower it, for example to 50%")
	case budget == node.DefaultConfig().Storage.MemoryBudget && available/muchLarger >= budget:
		log.Info("this node uses a small part of the machine's memory: for larger caches and more concurrent requests, raise memory.budget, for example with --memory-budget 25%")
	}
}
