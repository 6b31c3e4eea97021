// Package benchmarks has the commands that measure a cluster: bench generates load, and advise chooses
// consistency levels by their staleness. The packages below internal/bench do the work.
package benchmarks

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newBenchCommand(), newAdviseCommand()}
}
