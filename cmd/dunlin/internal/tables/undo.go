package tables

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
)

// undoing makes a command about offline tables, as asking does. It checks the name and --id first,
// and gives ask the name as the catalog spells it.
func undoing[T any](cmd *cobra.Command, flags *cli.AdminCommand, ask func(c *client.Admin, args []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && strings.Trim(args[0], ".") == "" { // it would vanish from the request's path
			return cli.Usage(fmt.Errorf("the name is %q: give KEYSPACE.TABLE, or a KEYSPACE", args[0]))
		}
		if id := cmd.Flags().Lookup("id"); id != nil && id.Changed && id.Value.String() == "0" {
			return cli.Usage(errors.New(`--id is 0: "dunlin table offline" lists the ids`))
		}
		return nil
	}
	return cli.AskingWith(cmd, flags, "table", func(c *client.Admin, args []string) (none T, _ error) {
		if len(args) == 0 {
			return ask(c, nil)
		}
		name, err := lookup.KeptName(cmd.Context(), c, args[0])
		if err != nil {
			return none, err
		}
		return ask(c, []string{name})
	}, show)
}

func newTableOffline() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "offline",
		Short: "List dropped and truncated tables that can be undropped",
		Long: `List the tables that clients do not see, but whose rows the cluster keeps: those that
DROP, TRUNCATE, an undrop or a restore has taken offline for the undo window
(tables.undo_window), and those that an unfinished restore is filling.`,
		Example: "  dunlin table offline\n  dunlin table offline -o json",
		Args:    cobra.NoArgs,
	}
	return undoing(cmd, &cli.AdminCommand{}, func(c *client.Admin, _ []string) (client.OfflineTables, error) {
		return c.OfflineTables(cmd.Context())
	}, func(out io.Writer, list client.OfflineTables) error {
		if len(list.Tables) == 0 {
			_, err := fmt.Fprintln(out, "No table is offline: there is nothing to undrop.")
			return err
		}
		return printOffline(out, list)
	})
}

func printOffline(out io.Writer, list client.OfflineTables) error {
	var rows [][]string
	for _, t := range list.Tables {
		until := "it finishes (" + text.Plain(t.Label) + ")"
		switch {
		case t.Merging:
			until = "its merge finishes"
		case !t.Until.IsZero():
			until = text.Time(&t.Until)
		}
		rows = append(rows, []string{t.Table, fmt.Sprint(t.ID), strings.ReplaceAll(t.Reason, "_", " "), text.Time(&t.Since), text.Bytes(t.Bytes), until})
	}
	err := text.Table(out, []string{"TABLE", "ID", "OFFLINE BY", "SINCE", "ON ALL DISKS", "KEPT UNTIL"}, rows)
	if err == nil && list.MembersMissing > 0 {
		_, err = fmt.Fprintf(out, "The sizes lack %s that did not respond.\n", text.Count(list.MembersMissing, "member", "members"))
	}
	return err
}

func newTableUndrop() *cobra.Command {
	var options client.UndropOptions
	var merge bool
	var flags undoFlags
	cmd := &cobra.Command{
		Use:   "undrop KEYSPACE[.TABLE]",
		Short: "Undo a DROP TABLE, DROP KEYSPACE or TRUNCATE",
		Long: `Undo a DROP TABLE or TRUNCATE, or with a keyspace alone a DROP KEYSPACE, within the undo
window (tables.undo_window). No rows are copied. A dropped keyspace, missing types, and
the grants that the DROP revoked come back too. Of several tables with one name, the
newest that has rows comes back; --id chooses another.

If the name belongs to a table that has rows, nothing is changed: use --merge, --as or
--replace. A table that loses its name goes offline in turn, so its rows are not lost.
On a terminal, --replace asks first, unless --yes is given.

--merge copies a truncated table's rows beside those written since, with their timestamps
and TTLs, while clients go on. Newer writes win, and what was deleted since stays deleted.
It needs all members, and room on each for a second copy. If it is interrupted, repeat it:
the offline table is kept until a merge has finished, or you forget it. A table with
counters, or one that was dropped and created again, is refused with the steps to take
instead.`,
		Example: "  dunlin table undrop shop.orders\n  dunlin table undrop shop.orders --as shop.orders_old\n" +
			"  dunlin table undrop dunlin.events --merge\n  dunlin table undrop shop",
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&options.As, "as", "", "bring it back under this `NAME`")
	cmd.Flags().Uint32Var(&options.ID, "id", 0, "the table with this `ID`, from \"dunlin table offline\"")
	cmd.Flags().BoolVar(&options.Replace, "replace", false, "take the name from a table that has rows, which goes offline")
	cmd.Flags().BoolVar(&merge, "merge", false, "copy the rows of a truncated table into the table that has its name")
	flags.consent.Add(cmd, "which tables --replace would exchange")
	return undoing(cmd, &flags.AdminCommand, func(c *client.Admin, args []string) (any, error) {
		if flags.consent.DryRun && (merge || !options.Replace) {
			return nil, cli.Usage(errors.New(`--dry-run needs --replace: no other undrop takes rows away. "dunlin table offline" lists what can be undropped`))
		}
		if merge {
			return mergeTable(cmd, c, args[0], options)
		}
		as, err := lookup.KeptName(cmd.Context(), c, options.As)
		if err != nil {
			return nil, err
		}
		lookup.NoteLowerCase(cmd, options.As, as)
		options.As = as
		if options.Replace && flags.consent.Previews(cmd) {
			if err := flags.approveReplace(cmd, c, args[0], options); err != nil {
				return nil, err
			}
		}
		return c.Undrop(cmd.Context(), args[0], options)
	}, func(out io.Writer, done any) (err error) {
		switch done := done.(type) {
		case client.Merged:
			_, err = io.WriteString(out, mergedText(done))
		case client.Undropped:
			_, err = io.WriteString(out, undroppedText(done))
		}
		return err
	})
}

func undroppedText(done client.Undropped) string {
	var b strings.Builder
	for _, t := range done.Tables {
		fmt.Fprintf(&b, "%s is online, with the rows that it had at %s.\n", t.Table, text.Time(&t.Since))
		switch r := t.Replaced; {
		case r == nil || r.Empty:
		case r.Until.IsZero():
			fmt.Fprintln(&b, "The table that had this name could not be kept, and is dropped for good.")
		default:
			fmt.Fprintf(&b, "The rows of the table that had this name are kept until %s. To get at them: dunlin table undrop %s --id %d --as %s\n",
				text.Time(&r.Until), t.Table, r.ID, cqlname.Argument(t.Table+"_replaced"))
			if r.Mergeable {
				fmt.Fprintf(&b, "To have them beside the others: dunlin table undrop %s --id %d --merge\n", t.Table, r.ID)
			}
		}
	}
	for _, w := range done.Warnings {
		fmt.Fprintf(&b, "WARNING: %s\n", text.Plain(w))
	}
	return b.String()
}
