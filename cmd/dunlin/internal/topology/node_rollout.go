package topology

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const rolloutAdvice = `Repair these pods or wait for them, and try again. If the upgrade is their repair, run it with
--set updateStrategy=OnDelete, which restarts no pod, and delete the broken pods. Once they are
ready, upgrade again with --set updateStrategy=RollingUpdate.`

func newCheckRolloutCommand() *cobra.Command {
	var nodes cli.NodeFlag
	dial := resolver.System.Dialer(new(net.Dialer).DialContext)
	check := rolloutCheck{Client: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
	cmd := &cobra.Command{
		Use:   "check-rollout",
		Short: "Check that Kubernetes can restart the pods without taking two down",
		Long: `Check that a rolling update of a StatefulSet takes only one replica down at a time.
The Helm chart runs this before each upgrade and rollback. It needs no credentials.

Give all present pods, in the order of their numbers. The exit code is 0 if every pod
but the highest, which is restarted first, is ready and holds its data, and if no pod
that --replicas removes is still a member. Without pods, or with --replicas 0, there
is nothing to check. Outside Kubernetes, use "dunlin doctor --safe-to-stop".`,
		Example: "  dunlin node check-rollout --replicas 3 --node dunlin-0.dunlin-nodes,dunlin-1.dunlin-nodes,dunlin-2.dunlin-nodes",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if check.Replicas < 0 || !cmd.Flags().Changed("replicas") {
				return cli.Usage(errors.New("--replicas is missing or negative: give the number of pods after the upgrade"))
			}
			if check.Steady < 0 || check.Wait < 0 {
				return cli.Usage(errors.New("--steady and --wait cannot be negative"))
			}
			if check.Pods, err = nodes.URLs(cli.DefaultAdminPort, client.Login{}); err != nil {
				return cli.Usage(err)
			}
			return cli.Wrap(cli.CommandName(cmd), runRolloutCheck(cmd, &check))
		},
	}
	nodes.Add(cmd)
	flags := cmd.Flags()
	flags.Lookup("node").Usage = "`ADDRESSES` of all present pods, with commas (default: $" + client.NodeVariable + ")"
	flags.IntVar(&check.Replicas, "replicas", 0, "`NUMBER` of pods after the upgrade")
	flags.DurationVar(&check.Steady, "steady", 25*time.Second, "how long no pod may start or stop, which shows that no other rollout is running")
	flags.DurationVar(&check.Wait, "wait", time.Minute, "how long to wait for pods that are not ready")
	return cmd
}

func runRolloutCheck(cmd *cobra.Command, check *rolloutCheck) error {
	out := cmd.OutOrStdout()
	resolver.System.Await(cmd.Context(), check.Pods...) // or a pod that is not found yet would count as down
	obstacles, err := check.Await(cmd.Context())
	switch {
	case err != nil:
		return err
	case len(check.Pods) == 0:
		fmt.Fprintln(out, "No pods were given, so nothing was checked.")
	case check.Replicas == 0:
		fmt.Fprintln(out, "All pods are to stop, so nothing was checked.")
	case len(obstacles) == 0:
		fmt.Fprintln(out, "The pods can be restarted one at a time.")
	default:
		for _, obstacle := range obstacles {
			fmt.Fprintln(out, text.Plain(obstacle))
		}
		fmt.Fprintln(out, rolloutAdvice)
		return errors.New("a rollout could take a second replica down")
	}
	return nil
}
