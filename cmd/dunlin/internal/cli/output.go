package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/event"
)

// OutputFlag is -o: how a result is printed.
type OutputFlag struct {
	Value   string
	allowed []string
}

// Add registers -o on a command; the first form is the default.
func (o *OutputFlag) Add(cmd *cobra.Command, forms ...string) {
	o.allowed, o.Value = forms, forms[0]
	cmd.Flags().VarP(o, "output", "o", "output format: "+strings.Join(forms, ", "))
	// The only error is a flag that does not exist, and it was just added.
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(forms, cobra.ShellCompDirectiveNoFileComp))
}

// String returns the chosen form.
func (o *OutputFlag) String() string { return o.Value }

// Type names the value in the help.
func (o *OutputFlag) Type() string { return "FORMAT" }

// Set chooses a form.
func (o *OutputFlag) Set(s string) error {
	if !slices.Contains(o.allowed, s) {
		return fmt.Errorf("give one of %s", strings.Join(o.allowed, ", "))
	}
	o.Value = s
	return nil
}

// JSON reports whether the result is to be printed as JSON.
func (o *OutputFlag) JSON() bool { return o.Value == "json" }

// Print writes a command's result to standard output: as JSON with -o json, and else by asText.
func (o *OutputFlag) Print(cmd *cobra.Command, result any, asText func(io.Writer) error) error {
	if o.JSON() {
		return PrintJSON(cmd.OutOrStdout(), result)
	}
	return asText(cmd.OutOrStdout())
}

// ReportAsJSON is the consent.Deletion.Report of a dry run with -o json, and else nil.
func (o *OutputFlag) ReportAsJSON(cmd *cobra.Command, plan any) func() error {
	if !o.JSON() {
		return nil
	}
	return func() error { return PrintJSON(cmd.OutOrStdout(), plan) }
}

// PrintJSON prints a result as indented JSON.
func PrintJSON(out io.Writer, v any) error {
	enc := json.NewEncoder(out)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// PrintLine prints a value as a line of NDJSON.
func PrintLine(out io.Writer, v any) error {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := out.Write(event.EscapeSeparators(line.Bytes(), 0))
	return err
}
