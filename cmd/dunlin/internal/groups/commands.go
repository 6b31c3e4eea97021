// Package groups has "dunlin group", which manages consumer groups and their dead letters, and runs a worker.
// The worker is that of package client, and package batchsink hands its batches to a program.
package groups

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newGroupCommand()}
}
