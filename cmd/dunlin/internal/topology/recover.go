package topology

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// recoverOptions are the flags of `dunlin recover`.
type recoverOptions struct {
	force     bool
	cluster   string
	survivors []string
	reason    string
	clearLoss bool
	consent   consent.Flags
}

func newRecoverCommand() *cobra.Command {
	var port cli.AdminFlag
	var output cli.OutputFlag
	var opts recoverOptions
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "LAST RESORT: continue with a minority after most members are permanently lost",
		Long: `LAST RESORT, for a cluster that has permanently lost the majority of its members.
It raises the cluster's generation and makes the survivors its only members. They
then rebuild the missing replicas from the data that they have.

  - Data that only the lost nodes had is LOST, acknowledged or not. Token ranges
    without a surviving replica start empty. The plan counts them, and "dunlin
    doctor" reports them until you run "dunlin recover --clear-loss".
  - Retention periods and rules are suspended, because the lost nodes may have had
    newer ones. The command prints how to set them again.
  - The lost nodes can only rejoin as new nodes, with empty data directories. Keep
    their old directories: they may hold the only copy of some data.
  - A "lost" node that is only partitioned keeps accepting writes, which are LOST.
    Make sure that all lost nodes are stopped first.
  - It CANNOT BE UNDONE.

Run it on a survivor's machine. It is refused if a majority survives (use "dunlin
node remove" or "dunlin node replace"), if a survivor does not respond, or if a lost
node does. You do not need it for reads and writes: they need only their consistency
level, not a majority. Without --force, it shows the plan and changes nothing.
With it, the command asks first on a terminal, unless --yes is given.`,
		Example: `  dunlin recover --cluster dunlin --survivor 0f125b0b --reason "rack 2 burnt down"
  dunlin recover --force --cluster dunlin --survivor 0f125b0b --reason "rack 2 burnt down"`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := port.Client()
			if err != nil {
				return cli.Usage(err)
			}
			if opts.clearLoss {
				return clearRecoveryLoss(cmd, c, opts, output.JSON())
			}
			if opts.cluster == "" || len(opts.survivors) == 0 || strings.TrimSpace(opts.reason) == "" {
				return cli.Usage(errors.New("give --cluster NAME, --survivor ID for each member that survives, and --reason TEXT"))
			}
			result, err := recoverCluster(cmd, &port, c, opts)
			if output.JSON() && result != nil {
				if err := cli.PrintJSON(cmd.OutOrStdout(), result); err != nil {
					return err
				}
			}
			return err
		},
	}
	f := cmd.Flags()
	f.BoolVar(&opts.force, "force", false, "perform the recovery, instead of showing the plan")
	f.StringVar(&opts.cluster, "cluster", "", "the cluster's name, as a confirmation")
	f.StringArrayVar(&opts.survivors, "survivor", nil, "id, or id prefix, of a surviving member; repeat it for each")
	f.StringVar(&opts.reason, "reason", "", "reason for the recovery, recorded in the catalog and the log")
	f.BoolVar(&opts.clearLoss, "clear-loss", false, "only clear the doctor's finding of the token ranges that an earlier recovery lost")
	opts.consent.Add(cmd, "the plan")
	port.Add(cmd)
	output.Add(cmd, "table", "json")
	return cmd
}

// recovery is what is given up for lost, or was.
type recovery struct {
	Recovered  bool     `json:"recovered"` // false: nothing was changed
	Cluster    string   `json:"cluster"`
	Generation uint64   `json:"generation"` // of the recovered cluster
	Survivors  []string `json:"survivors"`
	Lost       []string `json:"lost"`
	// RecoveryPlan is nil if the node has refused to plan, or there was nothing to do.
	*client.RecoveryPlan
}

// recoverCluster says loudly what is given up for lost, and does it if forced to. The
// result is nil if that could not be found out.
func recoverCluster(cmd *cobra.Command, port *cli.AdminFlag, c *client.Admin, opts recoverOptions) (*recovery, error) {
	ctx, loud := cmd.Context(), cmd.ErrOrStderr()
	status, err := lookup.Status(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("recover: %w", err)
	}
	if status.Cluster != opts.cluster {
		return nil, cli.Usage(fmt.Errorf("recover: this node belongs to cluster %q, not %q", status.Cluster, opts.cluster))
	}
	survivors, err := moves.ResolveAll(status, opts.survivors)
	if err != nil {
		return nil, cli.Usage(fmt.Errorf("recover: %w", err))
	}
	result := &recovery{Cluster: status.Cluster, Generation: status.Generation + 1, Survivors: survivors, Lost: []string{}}
	for _, m := range status.Members {
		if !slices.Contains(survivors, m.ID) {
			result.Lost = append(result.Lost, m.ID)
		}
	}
	if last := recovered(status, survivors); last != nil {
		result.Recovered, result.Generation = true, last.Generation
		fmt.Fprintf(loud, "Nothing to do: the cluster was already recovered at %s (generation %d, %s).\n", text.Time(&last.At), last.Generation, text.Plain(last.Reason))
		return result, nil
	}
	var preview strings.Builder
	printRecovery(&preview, status, survivors)
	request := client.RecoverRequest{Survivors: survivors, ClusterName: opts.cluster, Reason: opts.reason, DryRun: true}
	result.RecoveryPlan, err = showRecoveryPlan(ctx, &preview, c, request)
	if err == nil && (!opts.force || opts.consent.Previews(cmd)) {
		err = c.Recover(ctx, request)
	}
	if err == nil && !opts.force && !opts.consent.DryRun {
		err = cli.Usage(errors.New("nothing was changed: repeat it with --force if the nodes above are permanently lost"))
	}
	if err != nil {
		fmt.Fprint(loud, preview.String())
		return result, fmt.Errorf("recover: %w", err)
	}
	err = opts.consent.Approve(cmd, consent.Deletion{
		Target:   port.Target(ctx, c),
		Loss:     consent.Linef("%s", strings.TrimSuffix(preview.String(), "\n")),
		Question: "Give up the lost nodes and their data? This cannot be undone.",
		Report: func() error { // standard output is only for -o json
			_, err := fmt.Fprintln(loud, preview.String()+consent.DryRunLine)
			return err
		},
	})
	if err != nil {
		return result, err
	}
	request.DryRun = false
	if err := c.Recover(ctx, request); err != nil {
		return result, fmt.Errorf("recover: %w", err)
	}
	result.Recovered = true
	fmt.Fprint(loud, "RECOVERED. Do not start the lost nodes again, but keep their directories: they may hold the only copy of some data.\n"+
		"The survivors are rebuilding the missing replicas. Watch it:  dunlin layout status --watch\n")
	printAfterRecovery(loud, result.RecoveryPlan)
	return result, nil
}

// clearRecoveryLoss is `dunlin recover --clear-loss`.
func clearRecoveryLoss(cmd *cobra.Command, c *client.Admin, opts recoverOptions, asJSON bool) error {
	if opts.force || opts.consent.DryRun || opts.cluster != "" || len(opts.survivors) > 0 || opts.reason != "" {
		return cli.Usage(errors.New("--clear-loss recovers nothing: give it without --force, --dry-run, --cluster, --survivor and --reason"))
	}
	cleared, err := c.ClearRecoveryLoss(cmd.Context())
	out := cmd.OutOrStdout()
	switch {
	case err != nil:
		return fmt.Errorf("recover: %w", err)
	case asJSON:
		return cli.PrintJSON(out, cleared)
	case cleared.Ranges == 0:
		fmt.Fprintln(out, "Nothing to do: no loss is recorded.")
	default:
		fmt.Fprintf(out, "The record of %s is cleared. No rows were changed.\n", text.Count(cleared.Ranges, "lost token range", "lost token ranges"))
	}
	return nil
}

// recovered finds the recovery that has left these survivors, and no other voters; nil if
// there was none.
func recovered(s admin.Status, survivors []string) *admin.Recovery {
	if len(s.Recoveries) == 0 {
		return nil
	}
	last := s.Recoveries[len(s.Recoveries)-1]
	if !slices.Equal(slices.Sorted(slices.Values(survivors)), slices.Sorted(slices.Values(last.Survivors))) {
		return nil
	}
	for _, m := range s.Members {
		if m.Voter && !slices.Contains(survivors, m.ID) {
			return nil
		}
	}
	return &last
}

// printRecovery lists who stays and who is given up.
func printRecovery(out io.Writer, s admin.Status, survivors []string) {
	fmt.Fprintf(out, "RECOVERY of cluster %s (%s), generation %d becomes %d. This cannot be undone.\n", text.Plain(s.Cluster), s.ClusterID, s.Generation, s.Generation+1)
	for _, m := range s.Members {
		what := "LOST permanently, with the data that only it had; it can never rejoin"
		switch {
		case slices.Contains(survivors, m.ID) && !m.Alive:
			what = "survives (BUT IS NOT ALIVE as this node sees it)"
		case slices.Contains(survivors, m.ID):
			what = "survives"
		case m.Alive:
			what = "LOST permanently (BUT IT IS ALIVE as this node sees it: stop it first)"
		}
		fmt.Fprintf(out, "  %s  %s  %s\n", text.Short(m.ID), m.HTTP, what)
	}
}
