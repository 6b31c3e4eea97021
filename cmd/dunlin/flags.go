package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/config"
)

// overrides are the flags whose last value counts, as a script that passes "$@" after its own flags
// expects. They say how a command works, and never on what. Switches, durations and the scalar
// settings of a node are overrides too.
//
// Any other flag is a list, or is refused with two values: pflag would drop the first in silence.
var overrides = []string{
	"output", "w", "r", "level", "order", "by", "limit", "format", "encoding", "tz", "time-format", "content-type",
	"rate", "read-repair", "retention", "percentile", "survive", "nodes", "reason",
	"clients", "batch", "value-size", "streams", "seed", "attempts",
	"batch-size", "parallel", "dead-letter-limit",
}

// recorder keeps each value that a flag is given.
type recorder struct {
	pflag.Value
	given []string
}

func (r *recorder) Set(text string) error {
	r.given = append(r.given, text)
	return r.Value.Set(text)
}

// checkFlags makes cmd and its subcommands check the values of their flags before they run.
func checkFlags(cmd *cobra.Command, settings *pflag.FlagSet) {
	record := func(f *pflag.Flag) {
		if f.Value.Type() != "bool" {
			f.Value = &recorder{Value: f.Value}
		}
	}
	cmd.Flags().VisitAll(record)
	cmd.PersistentFlags().VisitAll(record)
	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if err := checkGivenFlags(cmd.Flags(), settings); err != nil {
			return cli.Usage(err)
		}
		if checkArgs == nil {
			return nil
		}
		return checkArgs(cmd, args)
	}
	for _, child := range cmd.Commands() {
		checkFlags(child, settings)
	}
}

// settingFlags returns the flags of "dunlin serve".
func settingFlags() *pflag.FlagSet {
	flags := pflag.NewFlagSet("settings", pflag.ContinueOnError)
	config.AddFlags(flags)
	return flags
}

func checkGivenFlags(flags, settings *pflag.FlagSet) (first error) {
	takesSettings := flags.Lookup("config") != nil
	flags.Visit(func(f *pflag.Flag) {
		r, recorded := f.Value.(*recorder)
		switch {
		case !recorded:
		case !takesSettings || settings.Lookup(f.Name) == nil:
			first = cmp.Or(first, checkRepeats(f, r.given), checkPlaceFlag(f.Name, r.given), cli.CheckPaths(f.Name, r.given))
		case cli.NamesPath(f.Name): // package config checks the values of settings, and adds up lists
			first = cmp.Or(first, checkRepeats(f, r.given), checkPlaceFlag(f.Name, r.given))
		}
	})
	return first
}

func checkRepeats(f *pflag.Flag, given []string) error {
	if isList(f) || isOverride(f) {
		return nil
	}
	// A repeated script is meant to run twice. Any other value says nothing new the second time.
	if f.Name != "file" && f.Name != "execute" {
		given = slices.Compact(slices.Clone(given))
	}
	if len(given) < 2 {
		return nil
	}
	advice := "give it once, or run the command once for each value"
	if strings.Contains(f.Usage, "with commas") {
		advice = "give it once, with commas between the values"
	}
	return fmt.Errorf("--%s is given more than once, but takes one value: %s", f.Name, advice)
}

// isList reports whether a flag collects all its values, which pflag says in the name of its type.
func isList(f *pflag.Flag) bool {
	return strings.HasSuffix(f.Value.Type(), "Slice") || strings.HasSuffix(f.Value.Type(), "Array")
}

func isOverride(f *pflag.Flag) bool {
	return f.Value.Type() == "duration" || slices.Contains(overrides, f.Name)
}
