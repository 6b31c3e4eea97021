package serve

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/serve/dev"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/serve/tempnode"
	"github.com/dunlindb/dunlin/config"
)

// runTempNode is "dunlin dev --temp".
func runTempNode(cmd *cobra.Command, opts dev.Options) error {
	if err := errors.Join(checkTempFlags(cmd.Flags(), opts), opts.Validate(), checkEventsWindow(opts.EventsWindow)); err != nil {
		return cli.Usage(err)
	}
	// Other variables may be meant for a real cluster, such as DUNLIN_JOIN.
	budget := "DUNLIN_MEMORY_BUDGET=160MiB"
	if given, set := os.LookupEnv("DUNLIN_MEMORY_BUDGET"); set {
		budget = "DUNLIN_MEMORY_BUDGET=" + given
	}
	noFlags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	config.AddFlags(noFlags)
	cfg, err := config.Load(noFlags, []string{budget})
	if err != nil {
		return cli.Usage(err)
	}
	cfg.Node.Version = cmd.Root().Version
	cfg.Node.Listen.Host = opts.Base
	cfg.Node.EventsWindow = opts.EventsWindow
	// Neither a closed pipe nor Ctrl-\ may end the process before it has removed its directory.
	cli.IgnoreBrokenPipes()
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGQUIT)
	defer stop()
	return tempnode.Run(ctx, cmd.OutOrStdout(), cfg.Node)
}

func checkTempFlags(flags *pflag.FlagSet, opts dev.Options) error {
	switch {
	case flags.Changed("dir"):
		return errors.New("--temp deletes its directory when it ends, so it takes no --dir: TMPDIR says where it makes one")
	case flags.Changed("nodes") && opts.Nodes != 1:
		return errors.New("--temp runs one node: leave out --nodes")
	}
	for _, name := range []string{"wipe", "dry-run", "yes", "sample", "add", "remove"} {
		if flags.Changed(name) {
			return fmt.Errorf("--temp cannot be combined with --%s", name)
		}
	}
	return nil
}
