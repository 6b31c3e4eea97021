package serve

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/serve/startup"
	"github.com/dunlindb/dunlin/config"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/internal/process/machine"
	"github.com/dunlindb/dunlin/storage"
)

// acceptLogFlag is no setting: it answers one refusal, and does not belong in a configuration file.
const acceptLogFlag = "accept-damaged-log"

func newServeCommand() *cobra.Command {
	var acceptedLogs []string
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one node",
		Long: `Run one node until SIGINT or SIGTERM. It then reports not ready, serves on for
shutdown.delay, finishes the requests in flight, and exits. A second signal skips the
delay. SIGHUP reloads log.level from the file, and logs which other changes need a
restart.

Start the first node of a cluster with --bootstrap, once. The cluster requires a
login, unless that node has --insecure. The node writes the commands to log in and
to start the other nodes to the file first-login in its data directory, and prints
them on a terminal. "dunlin node invite" creates a join token at any time. To start
all nodes with the same command, see "dunlin init". A node that is already a member
ignores --bootstrap and the token.

Settings come from flags, the environment (DUNLIN_…) and --config FILE, in that order
of precedence. "dunlin config" checks and shows them.

If a damaged write-ahead log stops the start, the error names --accept-damaged-log FILE.
With that flag, the node keeps every readable row, and compares all its rows with their
other replicas. Deleted rows may return where no replica is healthy. The flag is not a
setting, and overrules no other damage.`,
		Example: `  dunlin serve --bootstrap --data-dir /var/lib/dunlin
  DUNLIN_JOIN_TOKEN=dj-… dunlin serve --join 127.0.0.1 --listen-host 127.0.0.2 --data-dir /var/lib/dunlin2
  DUNLIN_ZONE=b dunlin serve --config dunlin.yaml`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return serve(cmd, acceptedLogs) },
	}
	config.AddFlags(cmd.Flags())
	cmd.Flags().StringArrayVar(&acceptedLogs, acceptLogFlag, nil, "start without the damaged records of the log `FILE`, which a refused start has named. "+
		"Deleted rows may return if no other replica is healthy. Repeat it for each damaged log")
	return cmd
}

func serve(cmd *cobra.Command, acceptedLogs []string) error {
	cfg, err := config.Load(cmd.Flags(), os.Environ())
	if err != nil {
		return cli.Usage(err)
	}
	for _, name := range acceptedLogs {
		if err := storage.CheckLogName(name); err != nil {
			return cli.Usage(fmt.Errorf("--%s: %w", acceptLogFlag, err))
		}
	}
	cfg.Node.Version = cmd.Root().Version
	if os.Getenv("GOMEMLIMIT") == "" {
		limitHeap(cfg.Node.HeapLimit())
	}
	reloader := config.NewReloader(cfg, cmd.Flags(), os.Environ(), os.Stderr)
	env, err := node.SystemEnv(reloader.Logger())
	if err != nil {
		return err
	}
	secondSignal, stopWatching := watchSignals(reloader.Reload)
	defer stopWatching()
	env.AcceptDamagedLogs = acceptedLogs
	env.SkipDelay = secondSignal
	env.SetCrashOutput = setCrashOutput
	for _, warning := range cfg.Warnings {
		env.Logger.Warn(warning)
	}
	cfg.LogMemory(env.Logger)
	if heaps := startup.Finish(); heaps > 1 {
		env.Logger.Info("the machine is large, so the node uses several C heaps: each may retain memory outside the budget, which MALLOC_ARENA_MAX=1 prevents", "c_heaps", heaps)
	}
	followCPUQuota(&env)
	if env.Audit, err = cfg.Log.Audit(os.Stderr); err != nil {
		return err
	}
	if cli.OutIsTerminal() { // else secrets would end in logs
		env.Founded = func(i client.Invitation) { fmt.Fprint(cmd.OutOrStdout(), i.Text()) }
	}
	if awaitListenHost(cmd.Context(), cfg.Node.Listen.Host, env.Network.Listen, env.Logger) != nil {
		return nil // stopped by a signal
	}
	if nospace.New(env.FS, cfg.Node.DataDir, env.Logger).Await(cmd.Context()) != nil {
		return nil // likewise
	}
	n, err := node.Open(cfg.Node, env)
	if err != nil {
		return adviseOnDamage(err, cfg.Node.DataDir)
	}
	stopNotifying := notifySystemd(cmd.Context(), os.Getenv("NOTIFY_SOCKET"), n.Readiness, env.Logger)
	err = n.Run(cmd.Context())
	stopNotifying()
	if gone := (*document.GoneError)(nil); errors.As(err, &gone) && gone.Wanted() {
		fmt.Fprintln(cmd.ErrOrStderr(), "dunlin: "+gone.Error())
		return nil
	}
	if err != nil {
		return fmt.Errorf("serve: %w", adviseOnDamage(err, cfg.Node.DataDir))
	}
	return nil
}

// adviseOnDamage adds the next step to the error of a node that damage keeps from running.
func adviseOnDamage(err error, dir string) error {
	if !errors.Is(err, storage.ErrCorrupt) {
		return err
	}
	rescue := fmt.Sprintf(`save all that is readable with "dunlin backup create LOCATION --from-data-dir %s --rescue", `+
		"and restore that into a new cluster", doctor.Quote(dir))
	withoutReplicas := "If it is the only replica, " + rescue
	// The flag comes first, because it also keeps the records after the damage, and needs no new cluster.
	if damaged, ok := errors.AsType[*storage.DamagedLogsError](err); ok {
		flag := "--" + acceptLogFlag + " "
		withoutReplicas = fmt.Sprintf(`If it is the only replica, or cannot be replaced, copy the directory and start this node once with "%s%s": `+
			"it keeps its readable rows, but deleted rows may return if no other replica is healthy. "+
			"If you have moved any *.log files away, put them all back first: older logs hold rows too. "+
			"If that start fails, %s", flag, strings.Join(damaged.Logs, " "+flag), rescue)
	}
	return fmt.Errorf(`%w. The data directory is damaged. If other nodes have replicas of its data, replace this node ("dunlin node replace"). `+
		"%s (docs/troubleshooting.md)", err, withoutReplicas)
}

func setCrashOutput(file *os.File) error { return debug.SetCrashOutput(file, debug.CrashOptions{}) }

// followCPUQuota applies a quota below two cores. GOMAXPROCS follows a larger quota by itself.
func followCPUQuota(env *node.Env) {
	quota := machine.CPUQuota()
	if quota == 0 || quota >= float64(min(2, runtime.GOMAXPROCS(0))) {
		return
	}
	env.CPUQuota = quota
	elastic.SetQuota(quota)
	env.Logger.Info("the shares of queries and background work follow the cgroup's CPU quota", "cores", quota)
}
