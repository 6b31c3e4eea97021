package cli

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
)

// The exit codes of all commands.
const (
	exitFailure         = 1
	exitUsage           = 2
	exitConditionFailed = 3 // lets scripts tell a lost race from a failure
)

type (
	usageError    struct{ error }
	reportedError struct{ error }
	codedError    struct {
		error
		code int
	}
)

func (e usageError) Unwrap() error { return e.error }

func (e codedError) Unwrap() error { return e.error }

// Usage marks an error as that of a wrong command line.
func Usage(err error) error { return usageError{err} }

// Reported marks a failure whose details the command has printed as its result. With -o json
// that result is the only object on standard output.
func Reported(err error) error { return reportedError{err} }

// WithExitCode gives an error an exit code of the command's own, whatever its cause.
func WithExitCode(code int, err error) error { return codedError{err, code} }

// Wrap names the command in its error.
func Wrap(op string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	return nil
}

// HasStatus reports whether a node has refused a request with a status.
func HasStatus(err error, status int) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Status == status
}

// ExitCode is the exit code of a command that has failed with an error.
func ExitCode(err error) int {
	coded, isCoded := errors.AsType[codedError](err)
	switch {
	case isCoded:
		return coded.code
	case errors.Is(err, client.ErrConditionFailed):
		return exitConditionFailed
	case errors.As(err, new(usageError)):
		return exitUsage
	}
	return exitFailure
}

// ReportFailure prints a command's error with any advice, and returns the exit code.
func ReportFailure(cmd *cobra.Command, err error, out, loud io.Writer) int {
	code := ExitCode(err)
	fmt.Fprintln(loud, "dunlin:", err)
	if errors.As(err, new(usageError)) {
		fmt.Fprintln(loud, "Run the command with --help for its flags and examples.")
	}
	if text := advice(cmd, err); text != "" {
		fmt.Fprintln(loud, text)
	}
	if form := cmd.Flags().Lookup("output"); form != nil && form.Value.String() == "json" && !errors.As(err, new(reportedError)) {
		printFailure(out, err, code)
	}
	return code
}

// advice is what may help with an error that no node could explain; empty: nothing is known.
func advice(cmd *cobra.Command, err error) string {
	const nobody = "No node is listening at that address. Give a running node with --node or DUNLIN_NODE, or start a local cluster: dunlin dev"
	refused, untrusted := errors.Is(err, syscall.ECONNREFUSED), errors.As(err, new(x509.UnknownAuthorityError))
	p, _ := errors.AsType[*client.Problem](err)
	unknownRoute := p != nil && p.Status == http.StatusNotFound && p.Field == ""
	usesOnlyAdminPort := cmd.Flags().Lookup("admin") != nil && cmd.Flags().Lookup("http") == nil
	switch {
	case usesOnlyAdminPort && unknownRoute:
		return "The node does not know this request. Check that the address is an admin port, and that the node's release is not older than this command's."
	case refused && cmd.Flags().Lookup("node") != nil && cmd.Flags().Lookup("data-dir") != nil:
		return nobody + "\n" + localAdvice(packagedDataDir)
	case refused && cmd.Flags().Lookup("node") != nil:
		return nobody
	case untrusted && os.Getenv(client.CAVariable) == "":
		return `Set DUNLIN_CA to a file with the cluster's CA certificate. "dunlin ca" prints it, and each node has it as ca.pem in its data directory.`
	case untrusted:
		return `The node's certificate is not signed by a CA in DUNLIN_CA. If the CA was rotated, export it again with "dunlin ca". If the node has a tls.cert_file, add its issuer.`
	}
	return ""
}

// printFailure prints an error as a program reads it.
func printFailure(out io.Writer, err error, code int) {
	failure := struct {
		Error    string `json:"error"`
		ExitCode int    `json:"exit_code"`
		Status   int    `json:"status,omitempty"`  // that the node answered with
		Field    string `json:"field,omitempty"`   // what of the request is wrong
		Version  string `json:"version,omitempty"` // the current one, if a condition has failed
	}{Error: err.Error(), ExitCode: code}
	var p *client.Problem
	if errors.As(err, &p) {
		failure.Status, failure.Field, failure.Version = p.Status, p.Field, p.Version
	}
	_ = PrintLine(out, failure) // the types are ours; a reader that is gone reads nothing
}
