// Package backups has the commands backup and restore. They read flags and print results:
// the packages below internal/backup do the work.
package backups

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newBackupCommand(), newRestoreCommand()}
}
