//go:build surface

package main

import (
	"fmt"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// TestListSurface prints the commands and flags, hidden ones too, for scripts/compat/check.sh.
func TestListSurface(*testing.T) {
	listCommand("dunlin", newRootCommand())
}

// listCommand lists a command under each of its names, so that a former name may become an alias.
func listCommand(path string, cmd *cobra.Command) {
	fmt.Println("surface: command", path)
	listFlag := func(f *pflag.Flag) {
		// Whether a flag takes the next argument decides how a command line is parsed.
		value := ""
		if f.NoOptDefVal == "" {
			value = " VALUE"
		}
		fmt.Printf("surface: flag %s --%s%s\n", path, f.Name, value)
		if f.Shorthand != "" {
			fmt.Printf("surface: flag %s -%s%s for --%s\n", path, f.Shorthand, value, f.Name)
		}
	}
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	cmd.LocalFlags().VisitAll(listFlag)
	cmd.InheritedFlags().VisitAll(listFlag)
	for _, child := range cmd.Commands() {
		for _, name := range append([]string{child.Name()}, child.Aliases...) {
			listCommand(path+" "+name, child)
		}
	}
}
