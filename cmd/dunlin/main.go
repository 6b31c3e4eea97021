// Command dunlin is the one binary of Dunlin: it serves a node, runs a
// development cluster, shows and changes a cluster's state, writes and reads
// events and keys, and generates load.
//
// Every command takes its settings from flags alone, except serve, which also
// reads a file and the environment (package config). A login comes from the environment. Results go to standard
// output, as a table or as JSON (-o json); everything else, progress bars
// included, goes to standard error, so that commands can be piped. The exit
// code is 0 on success, 1 on failure, 2 for a wrong command line, and 3 for a condition that
// does not hold. With -o json a failure is a JSON object as well, on a line of its own: the last one.
//
// This package assembles the commands, and applies the checks that hold for all of them. Its tests run
// whole command lines. The commands are in internal/, a package for each subject:
//
//	serve       serve, config, dev
//	health      status, doctor, clock, hints, repair
//	top         top, stream top
//	topology    init, layout, node, keyspace, recover
//	users       user, auth, ca
//	tables      table, stream retention
//	backups     backup, restore
//	events      event, stream
//	erase       event erase, stream erase, erasure
//	query       query, queries, synopses
//	groups      group
//	kv          kv
//	shell       cql
//	benchmarks  bench, advise
//
// A helper of one subject lies below it. The other packages in internal/ are shared, above all cli.
package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"syscall"
	_ "time/tzdata" // tz= and --tz must work on machines without a zone database

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/backups"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/benchmarks"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/erase"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/events"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/groups"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/health"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/kv"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/query"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/serve"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/shell"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/tables"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/top"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/topology"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/users"
)

// version is set by the Makefile.
var version = "dev"

func main() {
	build, _ := debug.ReadBuildInfo()
	version = versionOf(version, build)
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals(isServe(os.Args[1:]))...)
	out := io.Writer(os.Stdout)
	if cli.OutIsTerminal() {
		out = text.NewTerminal(out)
	}
	code := run(ctx, os.Args[1:], out, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, out, loud io.Writer) int {
	loud = text.NewTerminal(loud)
	root := newRootCommand()
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(loud)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkSwallowedFlags(cmd.Flags(), args); err != nil {
			return cli.Usage(err)
		}
		return nil
	}
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil || errors.Is(err, consent.ErrDryRun) {
		return 0
	}
	return cli.ReportFailure(cmd, err, out, loud)
}

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "dunlin",
		Short: "A leaderless database for events that must be written",
		Long: `Dunlin is a leaderless, Dynamo-style AP database: a consistent-hash ring, quorum
reads and writes tuned per request, and last write wins, over a Pebble LSM store.

Commands that talk to a node find it by --node or DUNLIN_NODE: a host, HOST:PORT or
a URL, or several with commas. Each command picks the port that it needs: HTTP 7480,
admin 7483 or CQL 9042. You may give any of these, also with the offset of a node of
"dunlin dev" (7490, 7500, …). The admin or CQL port leads to the others only if it
responds as that port. Any other port is used as it is: for a node with custom or
forwarded ports, use --http, --admin and --host.

With authentication on, set DUNLIN_USER, DUNLIN_PASSWORD, and DUNLIN_CA to a file
with the output of "dunlin ca". An address without a scheme then uses TLS.

Tables and keyspaces are named as in CQL, in lower case unless they are in double
quotes ('"Shop"."Orders"'). But one that has exactly the name that you type comes first.

A flag that names input or a selection is given once, unless its help says that it
may be repeated. Of a repeated option such as --output or --limit, the last counts.
A value that spells another flag needs an equals sign: --grep=--help.

A command that deletes for good shows the loss and the cluster, and asks whenever
standard input is a terminal. --dry-run only shows them, and --yes skips the question.

The exit code is 0 on success, 1 on failure, 2 for a wrong command line, and 3 if
--if-match or --if-none-match does not hold.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Version:       version,
	}
	root.SetVersionTemplate("dunlin {{.Version}}\n")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cli.Usage(err) })
	root.Example = `  dunlin dev                                  # a cluster on this machine
  dunlin event append sessions < events.ndjson
  dunlin status`
	root.AddCommand(shell.Command(), top.Command(), newVersionCommand())
	root.AddCommand(slices.Concat(
		serve.Commands(), health.Commands(), topology.Commands(), users.Commands(), tables.Commands(), backups.Commands(),
		events.Commands([]*cobra.Command{erase.EventCommand()}, []*cobra.Command{erase.StreamCommand(), tables.RetentionCommand(), top.StreamCommand()}),
		query.Commands(), erase.Commands(), groups.Commands(), kv.Commands(), benchmarks.Commands(),
	)...)
	checkArguments(root)
	extendDurations(root)
	checkFlags(root, settingFlags())
	return root
}

func isServe(args []string) bool {
	cmd, _, err := newRootCommand().Find(args)
	return err == nil && cmd.CommandPath() == "dunlin serve"
}

// stopSignals are those that end a command gracefully. SIGHUP is one of them, unless
// nohup has it ignored, or the command is serve, which reloads.
func stopSignals(serves bool) []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !serves && !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
