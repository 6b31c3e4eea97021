package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// checkArguments makes wrong arguments usage errors, on every command, that say what may be
// given, and gives commands that only group others an answer to an unknown name.
func checkArguments(cmd *cobra.Command) {
	check := cmd.Args
	onlyGroups := cmd.HasSubCommands() && len(cmd.ValidArgs) == 0
	if onlyGroups {
		check = func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unknown command %q for %q: its commands are %s", args[0], cmd.CommandPath(), strings.Join(commandNames(cmd), ", "))
			}
			return nil
		}
		if cmd.RunE == nil {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
	}
	if check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			err := check(cmd, args)
			switch {
			case err == nil:
				return nil
			case !onlyGroups:
				err = fmt.Errorf("%w: %s", err, cmd.UseLine())
			}
			return cli.Usage(err)
		}
	}
	for _, child := range cmd.Commands() {
		checkArguments(child)
	}
}

// commandNames are the commands that a command has.
func commandNames(cmd *cobra.Command) (names []string) {
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			names = append(names, child.Name())
		}
	}
	return names
}
