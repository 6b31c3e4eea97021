package runs

import (
	"encoding/json"
	"fmt"
	"os"
)

// overrideVariable names an environment variable with JSON that overrides fields of Config.
// Only the linker sets it, for benchmarks that need many runs or merges from few rows
// (make bench-scale). A release ignores the environment.
var overrideVariable string

// Overridden returns the sizes that a benchmark has asked for, or else c.
func (c Config) Overridden() (Config, error) {
	text := os.Getenv(overrideVariable)
	if text == "" {
		return c, nil
	}
	before := c
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		return c, fmt.Errorf("storage: read $%s: %w", overrideVariable, err)
	}
	if c.Buffer == before.Buffer { // both kinds of generation shrink alike, also for a binary without Buffer
		c.Buffer = int64(float64(c.Buffer) * float64(c.Generation) / float64(before.Generation))
	}
	return c, nil
}
