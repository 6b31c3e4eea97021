package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/shell"
	"github.com/dunlindb/dunlin/internal/bench/stalecheck"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// adviseFlags are the flags of "dunlin advise".
type adviseFlags struct {
	port   cli.AdminFlag
	output cli.OutputFlag
	goal   staleness.Goal
	check  time.Duration
	hosts  []string
}

// percentileFlag reads 99.9, 99.9%, and p99.9 as the command prints it.
type percentileFlag float64

func (f *percentileFlag) Set(text string) error {
	digits := strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "p"), "%")
	p, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	inRange := p >= 50 && p <= staleness.MaxPercentile // NaN is not
	if err != nil || !inRange {
		return fmt.Errorf("give a number from 50 to %v, such as 99.9", staleness.MaxPercentile)
	}
	*f = percentileFlag(p)
	return nil
}

func (f *percentileFlag) String() string { return strconv.FormatFloat(float64(*f), 'f', -1, 64) }
func (f *percentileFlag) Type() string   { return "float64" }

// levelAdvice is what "dunlin advise" prints.
type levelAdvice struct {
	*staleness.Report
	Check *stalecheck.Result `json:"check,omitempty"`
}

func newAdviseCommand() *cobra.Command {
	var f adviseFlags
	cmd := &cobra.Command{
		Use:   "advise [KEYSPACE.TABLE]",
		Short: "Show how stale reads can be at each R and W, and advise a pair",
		Long: `Show how stale a read of a table (default dunlin.events) can be at each pair of
consistency levels, what each pair costs and survives, and which is the fastest that
meets your needs. The figures come from the acknowledgements of the last five minutes'
writes, on all members. Without --stale, only pairs that are never stale are advised.

--check also measures from outside, and gives an idle cluster its samples. It writes 500
keys a second over CQL, and reads each once through another node. The keys expire after
five minutes. They go to dunlin.kv or, if the keyspace is replicated differently, to a
table dunlin_staleness_check that is created there and can be dropped afterwards.

The exit code is 1 if no pair meets the needs, or if the check sees more stale reads
than the bounds allow.`,
		Example: `  dunlin advise
  dunlin advise dunlin.events --stale 50ms --survive 1
  dunlin advise shop.orders --stale 10ms --percentile 99 --check 30s`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			table := "dunlin.events"
			if len(args) > 0 {
				table = args[0]
			}
			if err := f.validate(table); err != nil {
				return cli.Usage(err)
			}
			return f.run(cmd, table)
		},
	}
	flags := cmd.Flags()
	flags.DurationVar(&f.goal.Stale, "stale", 0, "how long after its acknowledgement a write may be missed by reads (default: never)")
	f.goal.Percentile = staleness.DefaultPercentile
	flags.Var((*percentileFlag)(&f.goal.Percentile), "percentile", "the `PERCENT` of writes for which --stale must hold")
	flags.IntVar(&f.goal.Survive, "survive", staleness.DefaultSurvive, "how many `NODES` may be lost for good, without a failed request or a lost write")
	flags.DurationVar(&f.check, "check", 0, "write and read for this long, such as 30s, and compare the stale reads with the bounds")
	flags.StringSliceVar(&f.hosts, "host", nil, "with --check: exact `ADDRESSES` of CQL ports, with commas (default: those that the members advertise)")
	f.port.Add(cmd)
	f.output.Add(cmd, "text", "json")
	return cmd
}

func (f *adviseFlags) validate(table string) error {
	switch {
	case !strings.Contains(table, "."):
		return fmt.Errorf("%q names no keyspace: give KEYSPACE.TABLE, such as dunlin.events", table)
	case f.goal.Stale < 0 || f.goal.Survive < 0:
		return errors.New("--stale and --survive cannot be negative")
	case slices.ContainsFunc(f.hosts, func(host string) bool { return strings.TrimSpace(host) == "" }):
		return errors.New("--host has an empty address: remove the extra comma") // it would mean this machine
	case f.check != 0 && (f.check < stalecheck.MinDuration || f.check > stalecheck.MaxDuration):
		return fmt.Errorf("--check: give a duration from %s to %s", units.FormatDuration(stalecheck.MinDuration), units.FormatDuration(stalecheck.MaxDuration))
	case f.check == 0 && len(f.hosts) > 0:
		return errors.New("--host needs --check; to choose the node that is asked, give --node")
	}
	return nil
}

func (f *adviseFlags) run(cmd *cobra.Command, table string) error {
	admin, err := f.port.Client()
	if err != nil {
		return cli.Usage(err)
	}
	table, err = lookup.Name(cmd.Context(), admin, table)
	if err != nil {
		return cli.Wrap("advise", err)
	}
	fetch := func(ctx context.Context, window time.Duration) (*staleness.Report, error) {
		return fetchStaleness(ctx, admin, table, client.StalenessOptions{
			Stale: f.goal.Stale, Percentile: f.goal.Percentile, Survive: &f.goal.Survive, Window: window,
		})
	}
	var a levelAdvice
	if a.Report, err = fetch(cmd.Context(), 0); err != nil {
		return cli.Wrap("advise", err)
	}
	if f.check > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Writing and reading for %s.\n", units.FormatDuration(f.check))
		if a.Check, err = f.runCheck(cmd.Context(), a.Report, stalecheck.Options{Report: fetch}); err != nil {
			return cli.Wrap("advise: check", err)
		}
		if a.Report, err = fetch(cmd.Context(), 0); err != nil {
			return cli.Wrap("advise", err)
		}
	}
	err = f.output.Print(cmd, a, func(out io.Writer) error { return printAdvice(out, a) })
	switch {
	case err != nil:
		return err
	case a.Check != nil && !a.Check.Passed:
		return cli.Reported(errors.New("advise: the check did not confirm the bounds"))
	case a.Advice.W == "":
		return cli.Reported(errors.New("advise: no pair of levels meets these needs"))
	}
	return nil
}

func fetchStaleness(ctx context.Context, admin *client.Admin, table string, o client.StalenessOptions) (*staleness.Report, error) {
	report, err := nodehttp.Decode[staleness.Report](admin.Staleness(ctx, table, o))
	return &report, err
}

// runCheck connects to the nodes, and completes the options.
func (f *adviseFlags) runCheck(ctx context.Context, before *staleness.Report, o stalecheck.Options) (*stalecheck.Result, error) {
	hosts := f.hosts
	if len(hosts) == 0 {
		hosts = before.Probe.Addresses
	}
	if len(hosts) == 0 {
		return nil, errors.New("no member that is up serves CQL")
	}
	login, err := cli.LoginFromEnvironment()
	if err != nil {
		return nil, err
	}
	for _, host := range hosts {
		host = strings.TrimSpace(host)
		node := shell.Nodes{Hosts: []string{host}, Port: cli.DefaultCQLPort, Login: login}
		conn, err := node.Dial(ctx)
		if _, unreachable := errors.AsType[*net.OpError](err); unreachable {
			// Not wrapped: the general advice for a refused connection is about --node.
			return nil, errors.New(err.Error() + " (--host chooses the CQL addresses)")
		}
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		o.Nodes = append(o.Nodes, stalecheck.Node{Address: host, Conn: conn})
	}
	o.Rand = newRandom()
	o.Duration = f.check
	o.Rate = stalecheck.Rate
	return stalecheck.Run(ctx, before, o)
}
