// Package consent has the preview and the question of every command that deletes for good (ADR 94).
//
// What a command does depends only on its flags and on standard input:
//
//	--dry-run          shows the loss, and changes nothing
//	--yes              deletes
//	a terminal         shows the loss, and asks, wherever the output goes
//	no terminal        deletes, unless the Deletion says that a script needs --yes
//
// Approve returns nil only if the command may delete. A dry run ends in an error too, so a command
// that forgets that case deletes nothing.
package consent

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
)

// ErrDryRun ends a command after its dry run. The program exits with 0, and does not print it.
var ErrDryRun = errors.New("this was a dry run")

// ErrRefused is the result of any answer but yes.
var ErrRefused = errors.New("not confirmed: nothing was changed")

// DryRunLine ends the text of a dry run.
const DryRunLine = "Nothing was changed (--dry-run)."

// Flags are --dry-run and --yes.
type Flags struct {
	DryRun, Yes bool
}

// Add gives a command the flags. loss completes "show …", such as "what would be deleted".
func (f *Flags) Add(cmd *cobra.Command, loss string) {
	cmd.Flags().BoolVar(&f.DryRun, "dry-run", false, "show "+loss+", and change nothing")
	cmd.Flags().BoolVarP(&f.Yes, "yes", "y", false, "do not ask first")
}

// Deletion is what a command is about to do.
type Deletion struct {
	// Target names the cluster, or whatever else has the data, in a line without its end.
	Target string
	// Loss writes what will be lost, with the times that the arguments resolve to. It is nil if
	// the command has just printed that.
	Loss func(io.Writer) error
	// Question is empty if nothing will be lost.
	Question string
	// NeedsYes is the error of a script without --yes; nil: a script needs none.
	NeedsYes error
	// Report prints the result of a dry run to standard output; nil: Loss and DryRunLine.
	Report func() error
	// Recheck fails if more would be lost than was shown, since an answer may take hours. It may be nil.
	Recheck func() error
}

// Linef is a Loss of one line.
func Linef(format string, args ...any) func(io.Writer) error {
	line := fmt.Sprintf(format, args...)
	return func(out io.Writer) error {
		_, err := fmt.Fprintln(out, line)
		return err
	}
}

// Asks reports whether Approve would put a question to a person.
func (f *Flags) Asks(cmd *cobra.Command) bool { return !f.DryRun && !f.Yes && OnTerminal(cmd) }

// Previews reports whether somebody waits for the preview. If not, a command that needs no --yes may
// skip the preview's cost, and Approve.
func (f *Flags) Previews(cmd *cobra.Command) bool { return f.DryRun || f.Asks(cmd) }

// Approve shows a deletion, and returns nil if the command may carry it out.
func (f *Flags) Approve(cmd *cobra.Command, d Deletion) error {
	switch {
	case f.DryRun:
		return d.dryRun(cmd)
	case d.Question == "":
		return nil
	case f.Asks(cmd):
		return d.ask(cmd)
	}
	if err := d.show(cmd.ErrOrStderr()); err != nil {
		return err
	}
	if f.Yes {
		return nil
	}
	return d.NeedsYes
}

// show ends with the target, which a long list would otherwise push off the screen.
func (d *Deletion) show(out io.Writer) error {
	if d.Loss != nil {
		if err := d.Loss(out); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(out, d.Target)
	return err
}

// dryRun writes the target to standard error, because scripts read a dry run's standard output.
func (d *Deletion) dryRun(cmd *cobra.Command) error {
	fmt.Fprintln(cmd.ErrOrStderr(), d.Target)
	report := d.Report
	if report == nil {
		report = func() error { return d.printDryRun(cmd.OutOrStdout()) }
	}
	if err := report(); err != nil {
		return err
	}
	return ErrDryRun
}

func (d *Deletion) printDryRun(out io.Writer) error {
	if d.Loss != nil {
		if err := d.Loss(out); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(out, DryRunLine)
	return err
}

func (d *Deletion) ask(cmd *cobra.Command) error {
	screen := screenOf(cmd, d)
	if err := d.show(screen); err != nil {
		return err
	}
	fmt.Fprintf(screen, "\n%s [y/N] ", d.Question)
	if !readYes(cmd) {
		return ErrRefused
	}
	if d.Recheck == nil {
		return nil
	}
	return d.Recheck()
}
