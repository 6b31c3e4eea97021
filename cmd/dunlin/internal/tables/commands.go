// Package tables has the commands that decide how long rows are kept: table, with its settings and the undo of
// a DROP or TRUNCATE, and stream retention. A node plans each deletion, and the command shows that plan.
package tables

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newTableCommand()}
}
