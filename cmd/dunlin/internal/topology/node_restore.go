package topology

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/node"
)

func newNodeRestoreCommand() *cobra.Command {
	var dirs []string
	var opts node.RestoreOptions
	cmd := &cobra.Command{
		Use:   "restore",
		Short: "Turn copies of data directories into a new cluster",
		Long: `Turn copies of data directories into a new cluster: to restore a lost cluster
from copies that were made at different times, to run a staging cluster, or to read
a backup beside the live cluster.

Run it on the copy of each node, with the same --name, while no node runs on it, and
as the account that runs the node. Then start the nodes with "dunlin serve", all of
them before clients use any. At new addresses, give them --join with one of the new
addresses.

The new cluster has the members, tables, users and rows of the copies, and a new id.
It and the original cluster cannot connect to each other. This cannot be undone, so
do not run it on the directory of a member that is still needed. To restore ONE node
of a live cluster, use "dunlin node replace" instead.

The new id is derived from the copy's present id and the name. So a second run cannot
correct a mistyped name: that copy would get another id than the rest. Make the copy
again.

Retention periods and rules are suspended, because the copies may have older ones,
and their rows have aged. The command prints how to set them again.

If the copies were made so far apart that tombstones were purged in between, the
earlier ones are still refused, since deleted rows would come back. Replace those
nodes, or run the command on them again with --allow-deleted-rows.`,
		Example: `  dunlin node restore --name prod-2 --data-dir /var/lib/dunlin
  dunlin node restore --name staging --data-dir backup/n1 --data-dir backup/n2 --data-dir backup/n3`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(dirs) == 0 || opts.Name == "" {
				return cli.Usage(errors.New("give --name NAME for the new cluster, and --data-dir DIR for each copy on this machine"))
			}
			if err := literal.CheckValue(opts.Name); err != nil {
				return cli.Usage(cli.Misread("--name", opts.Name, err))
			}
			for _, dir := range dirs {
				if err := restoreDirectory(cmd.OutOrStdout(), cmd.ErrOrStderr(), dir, opts); err != nil {
					return fmt.Errorf("restore %s: %w", dir, err)
				}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringArrayVar(&dirs, "data-dir", nil, "a copy of a node's data directory; may be repeated")
	f.StringVar(&opts.Name, "name", "", "name of the new cluster: the same for all copies, and different for each restore")
	f.BoolVar(&opts.AllowDeletedRows, "allow-deleted-rows", false, "accept this copy even though rows that were deleted after it was made may come back")
	return cmd
}

func restoreDirectory(out, log io.Writer, dir string, opts node.RestoreOptions) error {
	env, err := node.SystemEnv(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError})))
	if err != nil {
		return err
	}
	cfg := node.DefaultConfig()
	cfg.DataDir = dir
	restored, err := node.Restore(cfg, env, opts)
	if err != nil {
		return err
	}
	if restored.Already {
		next := "If it was refused for its write fence, add --allow-deleted-rows. To make another cluster, restore all copies under another name."
		if opts.AllowDeletedRows {
			next = "Its write fence no longer keeps it out: start it."
		}
		fmt.Fprintf(out, "%s already belongs to the restored cluster %q (%s), and stays in it. %s\n", dir, opts.Name, restored.Cluster, next)
	} else {
		fmt.Fprintf(out, "%s belongs to the new cluster %q (%s), of %d members.\n", dir, opts.Name, restored.Cluster, restored.Members)
	}
	if commands := strings.Join(restored.RetentionCommands, "\n"); commands != "" {
		fmt.Fprintln(out, "Retention is suspended, because this copy may have older periods and rules than the original cluster had last.")
		printRetentionCommands(out, "When all nodes are up", strings.Split(commands, "\n"))
	}
	return nil
}
