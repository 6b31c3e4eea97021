// Package groups has "dunlin group", which manages consumer groups and their dead letters, and runs a worker.
package groups

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newGroupCommand()}
}
