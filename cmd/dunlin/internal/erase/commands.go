// Package erase has the commands that remove events from all disks: event erase, stream erase and erasure.
// Each shows what it deletes before it does, and calls an erasure complete only on the nodes' proof.
package erase

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newErasureCommand()}
}
