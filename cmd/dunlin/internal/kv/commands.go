// Package kv has "dunlin kv", which writes, reads, lists and deletes keys over the HTTP API.
package kv

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newKVCommand()}
}
