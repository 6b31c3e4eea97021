// Package topology has the commands that change members and replicas: init, layout, node, keyspace and recover.
// The cluster drives a change, so a command that is interrupted only stops watching it.
package topology

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newInitCommand(), newLayoutCommand(), newNodeCommand(), newKeyspaceCommand(), newRecoverCommand()}
}
