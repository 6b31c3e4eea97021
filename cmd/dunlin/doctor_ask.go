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
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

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
	status, err := nodeStatus(ctx, c)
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
	return &oldReleaseError{status}
}

// oldReleaseError has the status of a node of release 0.2, for which no other member could answer.
type oldReleaseError struct{ status admin.Status }

func (e *oldReleaseError) Error() string { return "the node runs release 0.2" }

func (e *oldReleaseError) finding() client.Finding {
	f := client.Finding{
		Check: "asked-node", Severity: client.SeverityWarning,
		Summary: "The asked node runs release 0.2, which cannot check the cluster",
		Detail:  "No upgraded member could be asked instead.",
	}
	if e.status.Protected {
		f.Detail += " Asking other members needs DUNLIN_USER."
	}
	var down []string
	for _, m := range e.status.Members {
		if !m.Alive {
			down = append(down, text.Short(m.ID))
		}
		if m.Self {
			f.Fixes = []client.Fix{{Description: "Until one is upgraded, look at the members", Command: "dunlin status --node " + doctor.Quote(m.Admin)}}
		}
	}
	if len(down) == 0 {
		f.Detail += " It sees all members alive."
	} else {
		f.Detail += fmt.Sprintf(" It sees these members down: %s.", strings.Join(down, ", "))
	}
	return f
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
		old     *oldReleaseError
		stopped *stoppedError
		request *url.Error
		network *net.OpError
		problem *client.Problem
	)
	switch {
	case errors.As(err, &old):
		return old.finding(), true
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
