package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
)

// ConditionHelp ends the help of a command with ConditionFlags.
const ConditionHelp = `A condition needs a majority of the replicas. If it does not hold, nothing is written,
and the exit code is 3.`

// ConditionFlags are --if-match and --if-none-match.
type ConditionFlags struct {
	match     string
	noneMatch bool
}

// AddMatch registers --if-match on a command.
func (f *ConditionFlags) AddMatch(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&f.match, "if-match", "", usage)
}

// AddNoneMatch registers --if-none-match on a command that has its Args.
func (f *ConditionFlags) AddNoneMatch(cmd *cobra.Command, usage string) {
	cmd.Flags().BoolVar(&f.noneMatch, "if-none-match", false, usage)

	// The header takes a *, so users give the flag one. It must not be taken for a value or a file.
	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if f.noneMatch && len(args) > 0 && args[len(args)-1] == "*" {
			return errors.New("--if-none-match takes no value, so omit the * (a * to store can come from standard input)")
		}
		return checkArgs(cmd, args)
	}
}

// Condition returns nil for a plain write.
func (f *ConditionFlags) Condition(cmd *cobra.Command, level string) (*client.Condition, error) {
	switch match := cmd.Flags().Changed("if-match"); {
	case match && f.match == "": // from a variable that was not set: it must not become a plain write
		return nil, Usage(errors.New("--if-match is empty: give the expected version"))
	case match && f.noneMatch:
		return nil, Usage(errors.New("give --if-match or --if-none-match, not both"))
	case !match && !f.noneMatch:
		return nil, nil
	}
	return &client.Condition{Match: f.match, NoneMatch: f.noneMatch, Level: level}, nil
}
