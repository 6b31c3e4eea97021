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
package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	_ "time/tzdata" // tz= and --tz must work on machines without a zone database

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/flagvalue"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// version is set by the Makefile.
var version = "dev"

// The ports of the outer contract.
const (
	defaultHTTPPort      = 7480
	defaultInternodePort = 7481
	defaultGossipPort    = 7482
	defaultAdminPort     = 7483
	defaultCQLPort       = 9042
)

func main() {
	build, _ := debug.ReadBuildInfo()
	version = versionOf(version, build)
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals(os.Args[1:])...)
	out := io.Writer(os.Stdout)
	if outIsTerminal() {
		out = text.NewTerminal(out)
	}
	code := run(ctx, os.Args[1:], out, os.Stderr)
	stop()
	os.Exit(code)
}

// usageError is a wrong command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

func run(ctx context.Context, args []string, out, loud io.Writer) int {
	loud = text.NewTerminal(loud)
	root := newRootCommand()
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(loud)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := flagvalue.CheckSwallowed(cmd.Flags(), args); err != nil {
			return &usageError{err}
		}
		return nil
	}
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil || errors.Is(err, consent.ErrDryRun) {
		return 0
	}
	code := 1
	fmt.Fprintln(loud, "dunlin:", err)
	var usage *usageError
	if errors.As(err, &usage) {
		code = 2
		fmt.Fprintln(loud, "Run the command with --help for its flags and examples.")
	}
	if errors.Is(err, client.ErrConditionFailed) {
		code = exitConditionFailed
	}
	if errors.As(err, new(noVerdictError)) {
		code = exitNoVerdict
	}
	if errors.As(err, new(unrepairedError)) {
		code = exitUnrepaired
	}
	if text := advice(cmd, err); text != "" {
		fmt.Fprintln(loud, text)
	}
	if form := cmd.Flags().Lookup("output"); form != nil && form.Value.String() == "json" && !errors.As(err, new(reportedError)) {
		printFailure(out, err, code)
	}
	return code
}

// advice is what may help with an error that no node could explain; empty: nothing is known.
func advice(cmd *cobra.Command, err error) string {
	const nobody = "No node is listening at that address. Give a running node with --node or DUNLIN_NODE, or start a local cluster: dunlin dev"
	refused, untrusted := errors.Is(err, syscall.ECONNREFUSED), errors.As(err, new(x509.UnknownAuthorityError))
	p, _ := errors.AsType[*client.Problem](err)
	switch {
	case p != nil && p.Status == http.StatusNotFound && p.Field == "" && cmd.Flags().Lookup("admin") != nil && cmd.Flags().Lookup("http") == nil:
		return "The node does not know this request. Check that the address is an admin port, and that the node's release is not older than this command's."
	case refused && cmd.Flags().Lookup("node") != nil && cmd.Flags().Lookup("data-dir") != nil:
		return nobody + "\n" + localAdvice(packagedDataDir)
	case refused && cmd.Flags().Lookup("node") != nil:
		return nobody
	case untrusted && os.Getenv(client.CAVariable) == "":
		return `Set DUNLIN_CA to a file with the cluster's CA certificate. "dunlin ca" prints it, and each node has it as ca.pem in its data directory.`
	case untrusted:
		return `The node's certificate is not signed by a CA in DUNLIN_CA. If the CA was rotated, export it again with "dunlin ca". If the node has a tls.cert_file, add its issuer.`
	}
	return ""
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
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return &usageError{err} })
	root.Example = `  dunlin dev                                  # a cluster on this machine
  dunlin event append sessions < events.ndjson
  dunlin status`
	root.AddCommand(
		newServeCommand(), newConfigCommand(), newInitCommand(), newDevCommand(),
		newStatusCommand(), newDoctorCommand(), newClockCommand(), newAdviseCommand(), newLayoutCommand(), newTableCommand(),
		newNodeCommand(), newKeyspaceCommand(), newRecoverCommand(),
		newUserCommand(), newAuthCommand(), newCACommand(),
		newQueriesCommand(), newSynopsesCommand(), newHintsCommand(), newRepairCommand(), newBackupCommand(), newRestoreCommand(),
		newEventCommand(), newQueryCommand(), newStreamCommand(), newErasureCommand(), newGroupCommand(), newKVCommand(), newCQLCommand(), newBenchCommand(),
		newVersionCommand(),
	)
	checkArguments(root)
	extendDurations(root)
	checkFlags(root, settingFlags())
	return root
}

// checkArguments makes wrong arguments usage errors, on every command, that say what may be
// given, and gives commands that only group others an answer to an unknown name.
func checkArguments(cmd *cobra.Command) {
	check := cmd.Args
	onlyGroups := cmd.HasSubCommands() && len(cmd.ValidArgs) == 0
	if onlyGroups {
		check = func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unknown command %q for %q: its commands are %s", args[0], cmd.CommandPath(), strings.Join(commandNames(cmd), ", "))
			}
			return nil
		}
		if cmd.RunE == nil {
			cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
		}
	}
	if check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			err := check(cmd, args)
			switch {
			case err == nil:
				return nil
			case !onlyGroups:
				err = fmt.Errorf("%w: %s", err, cmd.UseLine())
			}
			return &usageError{err}
		}
	}
	for _, child := range cmd.Commands() {
		checkArguments(child)
	}
}

// commandNames are the commands that a command has.
func commandNames(cmd *cobra.Command) (names []string) {
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			names = append(names, child.Name())
		}
	}
	return names
}
