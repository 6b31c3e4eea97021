package health

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"os"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
)

// ask puts a question to the node of the flags.
func (f *doctorFlags) ask(question func(*client.Admin) error) error {
	c, err := f.port.Client() // anew each time: a node's key changes when it restarts
	switch {
	case errors.Is(err, fs.ErrNotExist) && f.port.Dir != "" && isDirectory(f.port.Dir):
		return &stoppedError{f.port.Dir}
	case err != nil:
		return cli.Usage(err)
	}
	return question(c)
}

// stoppedError says that a data directory has no running node.
type stoppedError struct{ dir string }

func (e *stoppedError) Error() string { return "no node is running in " + e.dir }

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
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
