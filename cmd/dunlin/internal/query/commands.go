// Package query has the commands of LogQL: query searches a cluster or an archive, queries lists and cancels
// what runs, and synopses rewrites the events that are slow to search.
package query

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands.
func Commands() []*cobra.Command {
	return []*cobra.Command{newQueryCommand(), newQueriesCommand(), newSynopsesCommand()}
}
