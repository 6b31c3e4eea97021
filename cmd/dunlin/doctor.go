package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/moves"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/doctor"
)

// doctorFlags are the flags of "dunlin doctor".
type doctorFlags struct {
	port         adminFlag
	output       outputFlag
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
or as "self" for the node that is asked.`,
		Example: `  dunlin doctor
  dunlin doctor --backup-max-age 8d -o json
  dunlin doctor --safe-to-stop 461eee54
  dunlin doctor --safe-to-stop self --wait 10m && sudo systemctl restart dunlin`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.check(cmd); err != nil {
				return &usageError{err}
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
	flags.StringSliceVar(&f.stop.IgnoreKeyspaces, "ignore-keyspace", nil, "with --safe-to-stop: `KEYSPACES` that may lose their quorum, such as those with one replica")
	flags.DurationVar(&f.wait, "wait", 0, "check again for up to this long, until the cluster is healthy or it is safe to stop")
	f.port.add(cmd)
	f.output.add(cmd, "text", "json")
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
	case !stopping && cmd.Flags().Changed("ignore-keyspace"):
		return errors.New("--ignore-keyspace needs --safe-to-stop")
	}
	return nil
}

func (f *doctorFlags) runDiagnosis(cmd *cobra.Command) error {
	var options client.DiagnoseOptions
	if cmd.Flags().Changed("backup-max-age") {
		options.BackupMaxAge = &f.backupMaxAge
	}
	ctx := cmd.Context()
	var d client.Diagnosis
	err := f.repeat(cmd, func() (waitingFor string, err error) {
		err = f.ask(ctx, func(c *client.Admin, _ string) (err error) {
			d, err = c.Diagnose(ctx, options)
			return err
		})
		if finding, ok := findingOf(err); ok {
			d = client.Diagnosis{Findings: []client.Finding{finding}}
			err = nil
		}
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
	return reportedError{fmt.Errorf("doctor: %s", countFindings(d))}
}

func (f *doctorFlags) runSafeToStop(cmd *cobra.Command) error {
	ctx := cmd.Context()
	var v client.StopVerdict
	err := f.repeat(cmd, func() (waitingFor string, err error) {
		err = f.ask(ctx, func(c *client.Admin, self string) (err error) {
			request := f.stop
			request.Nodes = slices.Clone(request.Nodes)
			for i, name := range request.Nodes {
				if strings.EqualFold(strings.TrimSpace(name), client.SelfNode) {
					request.Nodes[i] = self
				}
			}
			v, err = c.SafeToStop(ctx, request)
			return err
		})
		if finding, ok := findingOf(err); ok {
			reason := fmt.Sprintf("it cannot be checked. %s. %s", finding.Summary, finding.Detail)
			v = client.StopVerdict{Nodes: []string{}, Reasons: []string{reason}, Permanent: errors.Is(err, errOldRelease)}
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
		return &usageError{fmt.Errorf("doctor: %s", problem.Detail)}
	case err != nil:
		return fmt.Errorf("doctor: %w", err)
	}
	if err := f.print(cmd, v, func(out io.Writer) { printVerdict(out, v) }); err != nil || v.Safe {
		return err
	}
	return reportedError{errors.New("doctor: not safe to stop")}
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
		select {
		case <-cmd.Context().Done():
		case <-time.After(min(doctorRetry, time.Until(deadline))):
		}
	}
}

func (f *doctorFlags) print(cmd *cobra.Command, result any, asText func(io.Writer)) error {
	if f.output.json() {
		return printJSON(cmd.OutOrStdout(), result)
	}
	asText(cmd.OutOrStdout())
	return nil
}

var errOldRelease = errors.New("no node that could be asked runs a release after 0.2")

// ask puts a question to the node of the flags. If that runs release 0.2, it tries the other
// members, and self is the id of the first node.
func (f *doctorFlags) ask(ctx context.Context, question func(c *client.Admin, self string) error) error {
	c, err := f.port.client() // anew each time: a node's key changes when it restarts
	switch {
	case errors.Is(err, fs.ErrNotExist) && f.port.dir != "" && isDirectory(f.port.dir):
		return &stoppedError{f.port.dir}
	case err != nil:
		return &usageError{err}
	}
	if err := question(c, client.SelfNode); !isStatus(err, http.StatusNotFound) {
		return err
	}
	_, status, err := moves.Connect(ctx, c)
	if err != nil {
		return err
	}
	for _, m := range status.Members {
		other, err := c.At(m.Admin, status.Protected)
		if m.Self || !m.Alive || err != nil {
			continue
		}
		if err := question(other, status.Node); err == nil || isStatus(err, http.StatusBadRequest) {
			return err
		}
	}
	return errOldRelease
}

// stoppedError says that a data directory has no running node.
type stoppedError struct{ dir string }

func (e *stoppedError) Error() string { return "no node is running in " + e.dir }

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isStatus(err error, status int) bool {
	var problem *client.Problem
	return errors.As(err, &problem) && problem.Status == status
}

// findingOf makes a finding of an error that is about the asked node, and not about the caller's
// command line or credentials.
func findingOf(err error) (client.Finding, bool) {
	f := client.Finding{Check: "asked-node", Severity: client.SeverityCritical}
	start := client.Fix{Description: "Start the node, for example with systemd", Command: doctor.StartCommand}
	var (
		stopped *stoppedError
		request *url.Error
		network *net.OpError
		problem *client.Problem
	)
	switch {
	case errors.Is(err, errOldRelease):
		f.Severity = client.SeverityWarning
		f.Summary = "The asked node runs release 0.2, which cannot diagnose the cluster"
		f.Detail = "No upgraded member could be asked instead. With authentication on, that needs DUNLIN_USER."
		f.Fixes = []client.Fix{{Description: "Until one is upgraded, check that all members are alive", Command: "dunlin status --node ADDRESS"}}
		return f, true
	case errors.As(err, &stopped):
		f.Summary = "No node is running in " + stopped.dir
		f.Detail = "The rest of the cluster was not checked."
		f.Fixes = []client.Fix{start}
	case errors.As(err, &request) && (request.Timeout() || errors.As(err, &network) || errors.Is(err, io.EOF)):
		at, _ := url.Parse(request.URL) // the request was made from it
		start.Host = at.Hostname()
		f.Summary = fmt.Sprintf("The node at %s does not respond", at.Host)
		f.Detail = fmt.Sprintf("The rest of the cluster was not checked: %v.", request.Err)
		f.Fixes = []client.Fix{start}
	case errors.As(err, &problem) && problem.Status == http.StatusServiceUnavailable:
		f.Summary = "The asked node cannot check the cluster"
		f.Detail = fmt.Sprintf("It says: %s.", problem.Detail)
	default:
		return f, false
	}
	f.Fixes = append(f.Fixes, client.Fix{Description: "Ask another member", Command: "dunlin doctor --node ADDRESS"})
	return f, true
}
