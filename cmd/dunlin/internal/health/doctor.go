package health

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/lookup"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// doctorFlags are the flags of "dunlin doctor".
type doctorFlags struct {
	port         cli.AdminFlag
	output       cli.OutputFlag
	backupMaxAge time.Duration
	stop         client.StopRequest
	wait         time.Duration
}

// doctorRetry is the pause between two checks with --wait.
const doctorRetry = time.Second

func newDoctorCommand() *cobra.Command {
	var f doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "List what is wrong with the cluster, or check that a node can be stopped",
		Long: `List what is wrong with the cluster, worst first, with the commands that fix it.
One node asks all members about their peers, disks, clocks, hints, repair, versions and
certificates, and checks the quorums, the topology change and the last backup. Nothing
is changed. The exit code is 1 if there is a critical finding or a warning, and 0 if
there are only notes or none.

With --safe-to-stop, check instead that the named nodes can be stopped together: every
keyspace keeps a quorum, also in each datacenter, the catalog keeps its majority, no
topology change is running, and the other replicas have caught up on their hints. The
exit code is 0 only if it is safe. Name a node by the start of its id, by its address,
or as "self" for the node that is asked. "self" is refused if DUNLIN_NODE chooses that node.`,
		Example: `  dunlin doctor
  dunlin doctor --backup-max-age 8d -o json
  dunlin doctor --safe-to-stop 461eee54
  dunlin doctor --safe-to-stop self --wait 10m && sudo systemctl restart dunlin`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.check(cmd); err != nil {
				return cli.Usage(err)
			}
			if cmd.Flags().Changed("safe-to-stop") {
				return f.runSafeToStop(cmd)
			}
			return f.runDiagnosis(cmd)
		},
	}
	flags := cmd.Flags()
	flags.DurationVar(&f.backupMaxAge, "backup-max-age", 0, "how old the last backup may be; 0 turns the check off (default 26h, and a new or local cluster needs none)")
	flags.StringSliceVar(&f.stop.Nodes, "safe-to-stop", nil, "check only that these `NODES`, with commas, can be stopped together")
	flags.StringSliceVar(&f.stop.IgnoreKeyspaces, "ignore-keyspace", nil, "`KEYSPACES` that need no replicas in every datacenter; with --safe-to-stop, that may lose their quorum")
	flags.DurationVar(&f.wait, "wait", 0, "check again for up to this long, until the cluster is healthy or it is safe to stop")
	f.port.Add(cmd)
	f.output.Add(cmd, "text", "json")
	return cmd
}

func (f *doctorFlags) check(cmd *cobra.Command) error {
	stopping := cmd.Flags().Changed("safe-to-stop")
	switch {
	case f.wait < 0 || f.backupMaxAge < 0:
		return errors.New("--wait and --backup-max-age cannot be negative")
	case stopping && (len(f.stop.Nodes) == 0 || slices.Contains(f.stop.Nodes, "")):
		return errors.New("--safe-to-stop is empty: give the start of a node's id, its address, or self")
	case stopping && cmd.Flags().Changed("backup-max-age"):
		return errors.New("--backup-max-age cannot be combined with --safe-to-stop")
	case slices.ContainsFunc(f.stop.Nodes, isSelf) && f.port.UsesNodeVariable():
		// The variable often has one value on all machines, and a script stops the node beside it.
		return errors.New("--safe-to-stop self is ambiguous, because DUNLIN_NODE may name another machine's node: " +
			"give the node's id or address instead, or add its --data-dir or --node")
	case slices.ContainsFunc(f.stop.Nodes, isSelf) && f.namesSeveralNodes():
		// The verdict would be about the first that responds, and a script would stop another.
		return errors.New("--safe-to-stop self is ambiguous, because --node names several nodes: " +
			"give the node's id or address instead, or its --data-dir")
	}
	return nil
}

func isSelf(name string) bool { return strings.EqualFold(strings.TrimSpace(name), client.SelfNode) }

func (f *doctorFlags) namesSeveralNodes() bool {
	urls, _ := f.port.URLs(client.Login{}) // connecting reports the error
	return len(urls) > 1
}

func (f *doctorFlags) runDiagnosis(cmd *cobra.Command) error {
	var options client.DiagnoseOptions
	if cmd.Flags().Changed("backup-max-age") {
		options.BackupMaxAge = &f.backupMaxAge
	}
	ctx := cmd.Context()
	var d client.Diagnosis
	err := f.repeat(cmd, func() (waitingFor string, err error) {
		var ignored []string
		err = f.ask(func(c *client.Admin) (err error) {
			if d, err = c.Diagnose(ctx, options); err != nil {
				return err
			}
			ignored, err = lookup.Names(ctx, c, f.stop.IgnoreKeyspaces)
			return err
		})
		if finding, ok := findingOf(err); ok {
			d = client.Diagnosis{Findings: []client.Finding{finding}}
			err = nil
		}
		d = ignoreKeyspaces(d, ignored)
		if err != nil || d.Healthy {
			return "", err
		}
		return d.Findings[0].Check, nil
	})
	if err != nil {
		return fmt.Errorf("doctor: %w", err)
	}
	if err := f.print(cmd, d, func(out io.Writer) { printDiagnosis(out, d) }); err != nil || d.Healthy {
		return err
	}
	return cli.Reported(fmt.Errorf("doctor: %s", countFindings(d)))
}

// ignoreKeyspaces removes the findings that some keyspaces lack replicas in a datacenter.
func ignoreKeyspaces(d client.Diagnosis, keyspaces []string) client.Diagnosis {
	d.Findings = slices.DeleteFunc(d.Findings, func(f client.Finding) bool {
		return f.Keyspace != "" && slices.Contains(keyspaces, f.Keyspace)
	})
	d.Healthy = !slices.ContainsFunc(d.Findings, func(f client.Finding) bool { return f.Severity != client.SeverityNote })
	return d
}

func (f *doctorFlags) runSafeToStop(cmd *cobra.Command) error {
	ctx := cmd.Context()
	var v client.StopVerdict
	err := f.repeat(cmd, func() (waitingFor string, err error) {
		err = f.ask(func(c *client.Admin) (err error) {
			request := f.stop
			request.Nodes = slices.Clone(request.Nodes)
			for i, name := range request.Nodes {
				if isSelf(name) {
					request.Nodes[i] = client.SelfNode
				}
			}
			v, err = c.SafeToStop(ctx, request)
			return err
		})
		if finding, ok := findingOf(err); ok {
			reason := fmt.Sprintf("it cannot be checked. %s. %s", finding.Summary, finding.Detail)
			v = client.StopVerdict{Nodes: []string{}, Reasons: []string{reason}}
			err = nil
		}
		if err != nil || v.Safe || v.Permanent {
			return "", err
		}
		return v.Reasons[len(v.Reasons)-1], nil
	})
	var problem *client.Problem
	switch {
	case errors.As(err, &problem) && problem.Status == http.StatusBadRequest:
		return cli.Usage(fmt.Errorf("doctor: %s", problem.Detail))
	case err != nil:
		return fmt.Errorf("doctor: %w", err)
	}
	if err := f.print(cmd, v, func(out io.Writer) { printVerdict(out, v) }); err != nil || v.Safe {
		return err
	}
	return cli.Reported(errors.New("doctor: not safe to stop"))
}

// repeat runs a check until it has nothing to wait for, or --wait has passed.
func (f *doctorFlags) repeat(cmd *cobra.Command, check func() (waitingFor string, err error)) error {
	deadline := time.Now().Add(f.wait)
	said := ""
	for {
		waitingFor, err := check()
		if cause := cmd.Context().Err(); cause != nil {
			return cause
		}
		if err != nil || waitingFor == "" || !time.Now().Before(deadline) {
			return err
		}
		if waitingFor != said {
			fmt.Fprintln(cmd.ErrOrStderr(), "waiting:", text.Plain(waitingFor))
			said = waitingFor
		}
		_ = conc.Sleep(cmd.Context(), min(doctorRetry, time.Until(deadline))) // the next request fails if the context has ended
	}
}

func (f *doctorFlags) print(cmd *cobra.Command, result any, asText func(io.Writer)) error {
	if f.output.JSON() {
		return cli.PrintJSON(cmd.OutOrStdout(), result)
	}
	asText(cmd.OutOrStdout())
	return nil
}
