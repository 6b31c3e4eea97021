package timeflag

import (
	"strings"

	"github.com/spf13/cobra"
)

// ResolvePosition is resolve for a position of a tail, which may also be start, now or a cursor.
func (t *Flags) ResolvePosition(flag string, value *string) error {
	if *value == "start" || *value == "now" || strings.Contains(*value, "~") {
		return nil
	}
	return t.resolve(flag, value)
}

// ResolveStart is ResolvePosition for a flag that has the alias --since.
func (t *Flags) ResolveStart(cmd *cobra.Command, name string, value *string) error {
	typed, err := TypedName(cmd.Flags().Changed, name, "since")
	if err != nil {
		return err
	}
	if typed != "--after" { // that flag is older than the check
		if err := t.CheckUnit(typed, *value); err != nil {
			return err
		}
	}
	return t.ResolvePosition(typed, value)
}
