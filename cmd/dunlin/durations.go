package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// durationFlag is one of pflag's durations that also reads days, weeks and words.
type durationFlag struct {
	pflag.Value
	keepsData bool // older data is deleted, so months must not be taken for minutes
}

func (f durationFlag) Set(text string) error {
	if err := units.CheckPeriod(text, 0); err != nil && f.keepsData {
		return err
	}
	d, err := units.ParseDuration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// extendDurations makes every duration flag of cmd and its subcommands a durationFlag.
func extendDurations(cmd *cobra.Command) {
	extend := func(f *pflag.Flag) {
		unset, err := time.ParseDuration(f.DefValue)
		if f.Value.Type() != "duration" || err != nil {
			return
		}
		f.Value = durationFlag{Value: f.Value, keepsData: strings.HasPrefix(f.Name, "keep")}
		f.DefValue = units.FormatDuration(unset)
		if unset == 0 {
			f.DefValue = "0" // which the help leaves out
		}
	}
	cmd.Flags().VisitAll(extend)
	cmd.PersistentFlags().VisitAll(extend)
	for _, child := range cmd.Commands() {
		extendDurations(child)
	}
}
