package consent

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

type keyboard struct{ io.Reader }

func (keyboard) IsTerminal() bool { return true }

func TestApprove(t *testing.T) {
	const (
		shown    = "3 events\nCluster: c\n"
		question = shown + "\nSure? [y/N] "
	)
	needsYes, changed := errors.New("needs --yes"), errors.New("changed")
	for name, c := range map[string]struct {
		flags          Flags
		typed          string // empty: there is no terminal
		harmless       bool
		needsYes, late error
		want           error
		out, loud      string
	}{
		"y":                    {typed: "y\n", loud: question},
		"yes":                  {typed: " YES \r\n", needsYes: needsYes, loud: question},
		"enter":                {typed: "\n", want: ErrRefused, loud: question},
		"no":                   {typed: "no\n", want: ErrRefused, loud: question},
		"yes, but":             {typed: "yes, but\n", want: ErrRefused, loud: question},
		"a stale yes":          {typed: "y\n", late: changed, want: changed, loud: question},
		"--yes":                {flags: Flags{Yes: true}, typed: "n\n", needsYes: needsYes, loud: shown},
		"a script":             {loud: shown},
		"a script without yes": {needsYes: needsYes, want: needsYes, loud: shown},
		"nothing to lose":      {typed: "n\n", harmless: true},
		"--dry-run --yes":      {flags: Flags{DryRun: true, Yes: true}, want: ErrDryRun, out: "3 events\n" + DryRunLine + "\n", loud: "Cluster: c\n"},
		"--dry-run of no loss": {flags: Flags{DryRun: true}, harmless: true, want: ErrDryRun, out: "3 events\n" + DryRunLine + "\n", loud: "Cluster: c\n"},
		"--dry-run, and a yes": {flags: Flags{DryRun: true}, typed: "y\n", want: ErrDryRun, out: "3 events\n" + DryRunLine + "\n", loud: "Cluster: c\n"},
	} {
		var out, loud strings.Builder
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetOut(&out)
		cmd.SetErr(&loud)
		cmd.SetIn(strings.NewReader("y\n")) // a pipe cannot answer
		if c.typed != "" {
			cmd.SetIn(keyboard{strings.NewReader(c.typed)})
		}
		d := Deletion{Target: "Cluster: c", Loss: Linef("%d events", 3), Question: "Sure?", NeedsYes: c.needsYes, Recheck: func() error { return c.late }}
		if c.harmless {
			d.Question = ""
		}
		if err := c.flags.Approve(cmd, d); err != c.want || out.String() != c.out || loud.String() != c.loud {
			t.Errorf("%s: error %v, output %q and %q", name, err, &out, &loud)
		}
	}
}
