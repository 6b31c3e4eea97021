package groups

import (
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups/groupprint"
)

// groupDrop is the command "group drop".
type groupDrop struct {
	nodes   cli.HTTPFlag
	output  cli.OutputFlag
	consent consent.Flags
}

func newGroupDrop() *cobra.Command {
	var d groupDrop
	cmd := &cobra.Command{
		Use:   "drop NAME",
		Short: "Delete a consumer group, which ends its workers",
		Long: `Delete a group and its cursors, and print the position at which a new group can continue.
No event is deleted. On a terminal the command shows the group and asks first, unless --yes
is given.`,
		Example: "  dunlin group drop billing",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return d.nodes.With(cmd, func(c *client.Client) error { return d.run(cmd, c, args[0]) })
		},
	}
	d.nodes.Add(cmd)
	d.output.Add(cmd, "text", "json")
	d.consent.Add(cmd, "the group")
	return cmd
}

func (d *groupDrop) run(cmd *cobra.Command, c *client.Client, name string) error {
	if d.consent.Previews(cmd) {
		if err := d.approve(cmd, c, name); err != nil {
			return err
		}
	}
	dropped, err := c.DropGroup(cmd.Context(), name)
	if err != nil {
		return err
	}
	groupprint.Warnings(cmd.ErrOrStderr(), dropped)
	return d.output.Print(cmd, dropped, func(out io.Writer) error { return groupprint.Dropped(out, dropped) })
}

func (d *groupDrop) approve(cmd *cobra.Command, c *client.Client, name string) error {
	g, err := c.Group(cmd.Context(), name)
	loss := func(out io.Writer) error { return groupprint.Show(out, g, time.Now()) }
	switch {
	case err == nil:
	case d.consent.DryRun || cli.HasStatus(err, http.StatusNotFound):
		return err
	default: // dropping is the cure for a group whose row cannot be read
		loss = consent.Linef("The group %q could not be read: %v", name, err)
	}
	return d.consent.Approve(cmd, consent.Deletion{
		Target:   d.nodes.Target(cmd.Context(), c),
		Loss:     loss,
		Question: "Delete the group and its cursors, and end its workers?",
		Report:   d.output.ReportAsJSON(cmd, g),
	})
}
