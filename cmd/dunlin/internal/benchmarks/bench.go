package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/bench"
	"github.com/dunlindb/dunlin/internal/bench/headroom"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const benchHelp = `Generate load and measure what clients see. "write" appends events, "read" reads the
newest --limit events of a stream, "get" reads one event by id, and "mixed" alternates
writes and reads. Reads find the events that were written with the same --streams.

With --rate the load is an open loop, and latency counts from when an operation was
due. Without it, each client sends its next request when it has a response, and
latency is corrected for coordinated omission. Errors are counted by kind. Requests
are not retried unless --attempts is above 1. Rates and latencies leave out failed
requests.

Under a size limit, a load that writes stops before its events would push real data out.
It reads the disks from an admin port, which on a protected cluster needs an
administrator's login. The events stay until "dunlin stream erase --prefix bench/".

"dunlin bench soak" is a load that also checks its writes.`

func newBenchCommand() *cobra.Command {
	cfg := bench.DefaultConfig()
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var target benchTarget
	var ports []string
	var ignoreSizeLimit bool
	cmd := &cobra.Command{
		Use:   "bench write|read|get|mixed",
		Short: "Generate load and measure throughput and latency",
		Long:  benchHelp,
		Example: `  dunlin bench write --batch 100 --duration 10s
  dunlin bench get --admin http://127.0.0.1:7483,http://127.0.0.2:7483,http://127.0.0.3:7483
  dunlin bench mixed --rate 2000 --clients 32 --node 127.0.0.1,127.0.0.2`,
		Args:      cobra.ExactArgs(1),
		ValidArgs: []string{"write", "read", "get", "mixed"},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg.Mode = bench.Mode(args[0])
			if err := cfg.Validate(); err != nil {
				return cli.Usage(err)
			}
			if target.ShareRequests && cfg.Batch > 1 {
				return cli.Usage(errors.New("--share-requests applies only to writes of one event: omit it, or --batch"))
			}
			if err := target.checkLevels(); err != nil {
				return cli.Usage(err)
			}
			if err := target.connect(&nodes, ports, cfg.Clients); err != nil {
				return cli.Usage(err)
			}
			if len(ports) > 0 {
				cfg.CPU = target.CPU
			}
			writes := cfg.Mode == bench.Write || cfg.Mode == bench.Mixed
			if writes && !ignoreSizeLimit {
				if err := target.guardSizeLimit(cmd, ports); err != nil {
					return cli.Wrap("bench", err)
				}
			}
			return target.run(cmd, cfg, &output)
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "table", "json")
	cli.AddLevelFlag(cmd, "w", &target.WriteLevel)
	cli.AddLevelFlag(cmd, "r", &target.ReadLevel)
	f := cmd.Flags()
	f.IntVar(&cfg.Clients, "clients", cfg.Clients, "concurrent clients, each with one request in flight")
	f.IntVar(&cfg.Batch, "batch", cfg.Batch, "events per write request")
	f.BoolVar(&target.ShareRequests, "share-requests", false, "let concurrent reads and writes of one event share requests, as the Go client does")
	f.DurationVar(&cfg.Duration, "duration", cfg.Duration, "length of the run")
	f.Float64Var(&cfg.Rate, "rate", cfg.Rate, "operations per second over all clients; 0 is unlimited")
	f.Var((*sizeFlag)(&cfg.ValueSize), "value-size", "size of an event's data, such as 256 or 4K")
	f.IntVar(&cfg.Streams, "streams", cfg.Streams, "number of streams to spread events over")
	f.IntVar(&cfg.ReadLimit, "limit", cfg.ReadLimit, "events per read request")
	f.StringSliceVar(&ports, "admin", nil, "admin `URLS` of all nodes, with commas, to measure their CPU time and the room under a size limit")
	f.BoolVar(&ignoreSizeLimit, "ignore-size-limit", false, "write although a size limit may then delete real data")
	f.Uint64Var(&cfg.Seed, "seed", cfg.Seed, "random seed for streams and data")
	f.IntVar(&target.attempts, "attempts", 1, "attempts per request, each on the next node; 1 reports every failure")
	cmd.AddCommand(newSoakCommand())
	return cmd
}

// benchTarget is the nodes under load, and their admin ports if these are known.
type benchTarget struct {
	bench.Nodes
	ports    []*client.Admin
	urls     []string
	attempts int
	guard    *headroom.Guard // nil permits every write
}

// checkLevels refuses a misspelled level, with which every request of the run would fail.
func (t *benchTarget) checkLevels() error {
	if _, err := quorum.ParseLevel(t.WriteLevel); err != nil {
		return fmt.Errorf("--w: %w", err)
	}
	serial := t.ReadLevel == "serial" || t.ReadLevel == "local_serial"
	if _, err := quorum.ParseLevel(t.ReadLevel); err != nil && !serial {
		return fmt.Errorf("--r: %w", err)
	}
	return nil
}

func (t *benchTarget) connect(nodes *cli.HTTPFlag, ports []string, clients int) (err error) {
	if t.Login, err = cli.LoginFromEnvironment(); err != nil {
		return err
	}
	for _, url := range ports {
		port, err := client.NewAdmin(url, t.Login, "")
		if err != nil {
			return err
		}
		t.ports = append(t.ports, port)
	}
	if t.urls, err = nodes.URLs(t.Login); err != nil {
		return err
	}
	return t.Connect(t.urls, clients, t.attempts, newRandom())
}

// run prints the result also if the guard has stopped the load.
func (t *benchTarget) run(cmd *cobra.Command, cfg bench.Config, output *cli.OutputFlag) error {
	var result bench.Result
	var failed error
	stopped := t.guard.Run(cmd.Context(), func(ctx context.Context) error {
		result, failed = bench.Run(ctx, cfg, t, benchProgress(cfg.Duration))
		return nil
	})
	if failed != nil {
		return errors.Join(failed, stopped)
	}
	if err := output.Print(cmd, result, result.Print); err != nil {
		return err
	}
	switch {
	case stopped != nil:
		return cli.Reported(fmt.Errorf("bench: stopped after %.1f s: %w", result.Seconds, stopped))
	case result.InVain():
		return errors.New("bench: every operation failed")
	}
	return nil
}

// CPU adds up what the nodes whose admin ports are known have taken.
func (t *benchTarget) CPU(ctx context.Context) (all time.Duration, err error) {
	for _, port := range t.ports {
		d, err := port.CPU(ctx)
		if err != nil {
			return 0, fmt.Errorf("--admin: read a node's CPU time: %w", err)
		}
		all += d
	}
	return all, nil
}

// benchProgress draws a bar when somebody is looking.
func benchProgress(total time.Duration) bench.Progress {
	if !cli.Interactive() {
		return nil
	}
	bar := progressbar.NewOptions64(int64(total/time.Millisecond), progressbar.OptionSetWriter(os.Stderr), progressbar.OptionClearOnFinish(), progressbar.OptionSetPredictTime(true))
	return func(elapsed time.Duration, operations int64) {
		bar.Describe(fmt.Sprintf("%d operations", operations))
		_ = bar.Set64(int64(min(elapsed, total) / time.Millisecond)) // a bar that cannot be drawn changes nothing
	}
}

// newRandom is a source of randomness of its own for each run.
func newRandom() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) }

// sizeFlag is a size in bytes that is kept in an int.
type sizeFlag int

func (f *sizeFlag) Set(text string) error {
	n, err := units.ParseSize(text)
	*f = sizeFlag(n)
	return err
}

func (f *sizeFlag) String() string { return units.FormatSize(int64(*f)) }
func (f *sizeFlag) Type() string   { return "size" }
