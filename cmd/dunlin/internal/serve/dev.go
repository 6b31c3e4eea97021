package serve

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/serve/dev"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/node"
)

const devHelp = `Run a cluster of child processes on this machine. On Linux each node has its own
loopback address. Elsewhere the nodes share one, with ports 10 apart (7480, 7490, …).
Data is kept in --dir and reused by the next run. A node that dies is not restarted:
the command to restart it is printed. Ctrl-C stops all nodes. Each node has a memory
budget of 160MiB, unless DUNLIN_MEMORY_BUDGET is set.

Authentication is off, also with --temp: every account on this machine can read,
write and delete all data. "dunlin serve" runs a cluster that requires a login.

Use --add and --remove from another terminal, with the cluster's --base and --dir.
--add starts one more node, waits until it holds its ranges, and runs it until
Ctrl-C. It remains a member, and the next "dunlin dev" starts it too. --remove
decommissions a node and renames its directory. "dunlin layout abort" cancels either.

--temp runs one node for a test, with free ports and a new directory under TMPDIR. When
the node is ready, it prints one line of JSON with "http", "admin", "cql", "dir", "log"
and "pid". At a signal, or when its parent process ends, it deletes its directory and
exits. It reads no DUNLIN_ variable but DUNLIN_MEMORY_BUDGET.`

const devExample = `  dunlin dev                       # three nodes on 127.0.0.1 … 127.0.0.3
  dunlin dev --nodes 5 --dir /tmp/d5 --wipe
  dunlin dev --base 127.0.1.1      # beside another cluster
  dunlin dev --add                 # a fourth node, from another terminal
  dunlin dev --remove 4            # decommission it
  dunlin dev --temp                # one node for a test`

func newDevCommand() *cobra.Command {
	opts := dev.Options{
		Ports: dev.Ports{HTTP: cli.DefaultHTTPPort, Internode: cli.DefaultInternodePort, Gossip: cli.DefaultGossipPort, Admin: cli.DefaultAdminPort, CQL: cli.DefaultCQLPort},
	}
	var sample, add, temp bool
	var remove string
	var approval consent.Flags
	cmd := &cobra.Command{
		Use:     "dev",
		Short:   "Run a local cluster for development",
		Long:    devHelp,
		Example: devExample,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if temp {
				return runTempNode(cmd, opts)
			}
			opts.Again = !cmd.Flags().Changed("nodes")
			if sample {
				opts.Sample = writeSample
			}
			err := errors.Join(opts.Validate(), checkEventsWindow(opts.EventsWindow))
			if started := !opts.Again || opts.Wipe || sample || opts.EventsWindow != 0; err == nil && (add && remove != "" || (add || remove != "") && started) {
				err = errors.New("--add and --remove can be combined only with --base and --dir")
			}
			ctx, out := cmd.Context(), cmd.OutOrStdout()
			switch {
			case err != nil:
				return cli.Usage(err)
			case approval.DryRun && !opts.Wipe:
				return cli.Usage(errors.New("--dry-run needs --wipe: nothing else here deletes data"))
			case add:
				return dev.Add(ctx, out, opts, moves.ProgressShow())
			case remove != "":
				return dev.Remove(ctx, out, opts, remove, moves.ProgressShow())
			}
			opts.PreviewsWipe = approval.DryRun
			opts.ApproveWipe = func(paths []string) error { return approveWipe(cmd, &approval, opts.Dir, paths) }
			return dev.Run(ctx, out, opts)
		},
	}
	f := cmd.Flags()
	f.IntVar(&opts.Nodes, "nodes", 3, "number of nodes; without this flag, nodes that were added later start too")
	f.StringVar(&opts.Dir, "dir", dev.DefaultDir, "directory for the nodes' data and logs (n1, n2, …)")
	f.StringVar(&opts.Base, "base", dev.DefaultBase, "address of the first node; the others follow it")
	f.BoolVar(&opts.Wipe, "wipe", false, "delete existing data of the development cluster first; on a terminal it asks")
	approval.Add(cmd, "what --wipe would delete")
	f.DurationVar(&opts.EventsWindow, "events-window", 0, "width of the events' time windows in a new cluster: whole hours from 1h to 7d (default 7d)")
	f.BoolVar(&sample, "sample", false, "write a few sample events once the cluster is ready, and read them back")
	f.BoolVar(&temp, "temp", false, "run one node for a test, with free ports and a directory that is deleted at its end")
	f.BoolVar(&add, "add", false, "add a node to the running cluster")
	f.StringVar(&remove, "remove", "", "decommission a `NODE` of the running cluster, by number or id")
	return cmd
}

func approveWipe(cmd *cobra.Command, approval *consent.Flags, dir string, paths []string) error {
	if !approval.Previews(cmd) {
		return nil
	}
	if whole, err := filepath.Abs(dir); err == nil {
		dir = whole
	}
	d := consent.Deletion{
		Target: "Cluster: the development cluster in " + text.Plain(dir),
		Loss:   consent.Linef("There is no data to delete."),
	}
	if len(paths) > 0 {
		d.Loss = consent.Linef("--wipe deletes the nodes' data and logs: %s.", text.Plain(strings.Join(paths, ", ")))
		d.Question = "Delete them? This cannot be undone."
	}
	return approval.Approve(cmd, d)
}

// checkEventsWindow refuses a width that the first node would refuse, before --wipe has deleted anything.
func checkEventsWindow(width time.Duration) error {
	cfg := node.DefaultConfig()
	cfg.EventsWindow = width
	if bad, ok := errors.AsType[*node.FieldError](cfg.Validate()); ok {
		return fmt.Errorf("--events-window %s", bad.Reason)
	}
	return nil
}
