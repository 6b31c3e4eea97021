package erase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

const erasureListHelp = `List the running erasures, and those that have ended in the last week. You see the
erasures that you could have begun. The list never has a query.

  running     The events are deleted. The cluster is removing their copies, and rewriting
              its files. The list says what it waits for.
  erased      No member's files hold the events, or a copy that names their stream.
  incomplete  The search of "event erase" could not see some place, and the command was
              interrupted before it could check that place. Or its deletes may have been
              lost meanwhile, as by damage to the only replica. Or a restore may have
              brought events back. Repeat the command.

With --at, the exit code is 0 only if that erasure is in the state erased.`

func newErasureCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "erasure", Short: "Show how far erasures are", Example: "  dunlin erasure list"}
	cmd.AddCommand(newErasureList())
	return cmd
}

func newErasureList() *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var filter client.ErasureFilter
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List erasures, and what they wait for",
		Long:    erasureListHelp,
		Example: "  dunlin erasure list\n  dunlin erasure list --at 1773468031250114 -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("at") && filter.At < earliestErasure {
				return cli.Usage(errors.New("--at needs the timestamp that the erasure has printed, which is in microseconds"))
			}
			return nodes.With(cmd, func(c *client.Client) error {
				all, err := c.Erasures(cmd.Context(), filter)
				if err != nil {
					return err
				}
				if filter.At != 0 && len(all) == 0 {
					return fmt.Errorf("no erasure that you may see has the timestamp %d. An erasure is listed for a week after its end", filter.At)
				}
				if err := output.Print(cmd, map[string]any{"erasures": all}, func(out io.Writer) error { return printErasures(out, all) }); err != nil {
					return err
				}
				open := slices.IndexFunc(all, func(e client.Erasure) bool { return e.State != client.ErasureErased })
				if filter.At != 0 && open >= 0 {
					return fmt.Errorf("the erasure is %s", all[open].State)
				}
				return nil
			})
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "text", "json")
	cmd.Flags().Int64Var(&filter.At, "at", 0, "show only the erasure with this `TIMESTAMP`, and fail unless it is erased")
	cmd.Flags().StringVar(&filter.Tenant, "tenant", "", "show only what this `TENANT` may see: its X-Scope-OrgID")
	return cmd
}

func printErasures(out io.Writer, all []client.Erasure) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(out, "No erasure is running, and none has ended in the last week.")
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "AT\tBEGUN\tSTATE\tENDED\tOF")
	for _, e := range all {
		ended := "-"
		if !e.Ended.IsZero() {
			ended = e.Ended.UTC().Format(time.RFC3339)
		}
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\t%s\n", e.At, time.UnixMicro(e.At).UTC().Format(time.RFC3339), e.State, ended, erasureSubject(e))
	}
	err := table.Flush()
	for _, e := range all {
		for _, w := range e.Waiting {
			fmt.Fprintf(out, "%d waits: node %s %s\n", e.At, text.Short(w.Node), text.Plain(w.Why))
		}
		if e.Restored {
			fmt.Fprintf(out, "%d may have been undone by a restore. Repeat its command.\n", e.At)
		}
		if e.Unsearched {
			fmt.Fprintf(out, "%d has not searched every place. Unless its \"event erase\" is still running, repeat that command.\n", e.At)
		}
	}
	return err
}

func erasureSubject(e client.Erasure) string {
	switch {
	case e.Stream != "":
		return fmt.Sprintf("the stream %q", e.Stream)
	case e.Prefix != "":
		return fmt.Sprintf("the prefix %q", e.Prefix)
	case e.User != "":
		return "a query of " + text.Plain(e.User)
	}
	return "a query"
}

// recordedErasure returns the cluster's record of an erasure that a command has just handed over.
func recordedErasure(ctx context.Context, c *client.Client, f client.ErasureFilter) (*client.Erasure, error) {
	found, err := c.Erasures(ctx, f)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot confirm that the cluster has taken over the erasure: %w", err)
	case len(found) == 0:
		return nil, errors.New("the cluster has not taken over the erasure: repeat the command")
	}
	return &found[0], nil
}
