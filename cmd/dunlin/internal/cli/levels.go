package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// SerialLevels are the levels of linearizable reads of one value or stream.
var SerialLevels = []string{"serial", "local_serial"}

// AddLevelFlag adds --w or --r. extra are levels that only this command takes.
func AddLevelFlag(cmd *cobra.Command, name string, into *string, extra ...string) {
	what := map[string]string{"w": "write consistency `LEVEL`", "r": "read consistency `LEVEL`"}[name]
	levels := []string{"one", "two", "three", "quorum", "all", "local_one", "local_quorum", "each_quorum"}
	if name == "w" {
		levels = append([]string{"any"}, levels...)
	}
	levels = append(levels, extra...)
	cmd.Flags().StringVar(into, name, "quorum", what+": "+strings.Join(levels, ", ")+" or a number")
	// The only error is a flag that does not exist, and it was just added.
	_ = cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(levels, cobra.ShellCompDirectiveNoFileComp))
}

// ReadLevel is the level at which a command looks at what it would delete at a write level.
func ReadLevel(write string) string {
	if strings.EqualFold(write, "any") {
		return "one"
	}
	return write
}
