// Package serve has the commands that run nodes: serve, config and dev. Package node does the work.
// Here are the process's own concerns: signals, systemd, and the limits of the heap.
package serve

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newServeCommand(), newConfigCommand(), newDevCommand()}
}
