// Package kv has "dunlin kv", which writes, reads, lists and deletes keys over the HTTP API.
// A write with a condition that does not hold exits with 3.
package kv

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newKVCommand()}
}
