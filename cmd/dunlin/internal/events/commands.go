// Package events has the commands event and stream, which append, load, read, tail, export and list events.
// Their subcommands that delete are in the packages erase and tables, and stream top is in top.
package events

import "github.com/spf13/cobra"

// Commands returns the package's top-level commands. It adds the given subcommands to them.
func Commands(ofEvent, ofStream []*cobra.Command) []*cobra.Command {
	event, stream := newEventCommand(), newStreamCommand()
	event.AddCommand(ofEvent...)
	stream.AddCommand(ofStream...)
	return []*cobra.Command{event, stream}
}
