package tables

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// undoFlags are those of the commands about offline tables that can cost rows.
type undoFlags struct {
	cli.AdminCommand
	consent consent.Flags
}

func newTableForget() *cobra.Command {
	var id uint32
	var flags undoFlags
	cmd := &cobra.Command{
		Use:   "forget KEYSPACE[.TABLE]",
		Short: "Free the disk space of dropped or truncated tables at once",
		Long: `End the undo window of all dropped and truncated tables with this name, or in this
keyspace, and delete their rows for good. Online tables are not touched. The table of an
unfinished restore is forgotten only by its --id.

On a terminal the command lists the tables and asks first, unless --yes is given.`,
		Example: "  dunlin table forget shop.orders\n  dunlin table forget shop.orders --id 12\n  dunlin table forget shop --dry-run",
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().Uint32Var(&id, "id", 0, "only the table with this `ID`, from \"dunlin table offline\"")
	flags.consent.Add(cmd, "what would be deleted")
	return undoing(cmd, &flags.AdminCommand, func(c *client.Admin, args []string) (client.OfflineTables, error) {
		if flags.consent.Previews(cmd) {
			if err := flags.approveForget(cmd, c, args[0], id); err != nil {
				return client.OfflineTables{}, err
			}
		}
		return c.Forget(cmd.Context(), args[0], client.ForgetOptions{ID: id})
	}, func(out io.Writer, list client.OfflineTables) (err error) {
		for _, t := range list.Tables {
			_, err = fmt.Fprintf(out, "%s (id %d) is forgotten: about %s are being freed.\n", t.Table, t.ID, text.Bytes(t.Bytes))
		}
		return err
	})
}

// approveForget lists what would be forgotten, and returns nil if the command may go on.
func (f *undoFlags) approveForget(cmd *cobra.Command, c *client.Admin, name string, id uint32) error {
	preview := client.ForgetOptions{ID: id, DryRun: true}
	list, err := c.Forget(cmd.Context(), name, preview)
	if err != nil {
		return err
	}
	return f.consent.Approve(cmd, consent.Deletion{
		Target:   f.Port.Target(cmd.Context(), c),
		Loss:     func(out io.Writer) error { return printOffline(out, list) },
		Question: "Delete their rows for good?",
		Report:   f.Output.ReportAsJSON(cmd, list),
		Recheck: func() error {
			current, err := c.Forget(cmd.Context(), name, preview)
			if err != nil {
				return err
			}
			return checkShown(current, list)
		},
	})
}

// checkShown fails if a table has gone offline since a list was shown.
func checkShown(current, list client.OfflineTables) error {
	for _, t := range current.Tables {
		shown := func(s client.OfflineTable) bool { return s.ID == t.ID && s.Since.Equal(t.Since) }
		if !slices.ContainsFunc(list.Tables, shown) {
			return fmt.Errorf("nothing was changed: %s (id %d) went offline after the list was shown; run the command again", t.Table, t.ID)
		}
	}
	return nil
}

// approveReplace asks before "undrop --replace", which starts the undo window of the table that has the name.
func (f *undoFlags) approveReplace(cmd *cobra.Command, c *client.Admin, name string, o client.UndropOptions) error {
	candidates, err := c.Forget(cmd.Context(), name, client.ForgetOptions{ID: o.ID, DryRun: true})
	if err != nil {
		return err
	}
	return f.consent.Approve(cmd, consent.Deletion{
		Target: f.Port.Target(cmd.Context(), c),
		Loss: func(out io.Writer) error {
			fmt.Fprintf(out, "What is online as %s goes offline with all its rows, and is deleted for good when its undo window ends.\n"+
				"Of these offline tables, the newest that has rows takes its place:\n\n", text.Plain(cmp.Or(o.As, name)))
			return printOffline(out, candidates)
		},
		Question: "Replace it?",
		Report:   f.Output.ReportAsJSON(cmd, candidates),
	})
}
