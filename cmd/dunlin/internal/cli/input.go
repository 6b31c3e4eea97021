package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/input/textfile"
)

// OpenInput opens the named file, or standard input for "-" or nothing.
func OpenInput(cmd *cobra.Command, args []string) (io.Reader, func(), error) {
	if len(args) == 0 || args[0] == "-" {
		return cmd.InOrStdin(), func() {}, nil
	}
	if err := literal.CheckSource(args[0]); err != nil {
		return nil, nil, Usage(Misread("the file", args[0], err))
	}
	f, err := os.Open(args[0])
	if err != nil {
		return nil, nil, err
	}
	return f, func() { _ = f.Close() }, nil // it was only read
}

// LoginFromEnvironment also explains a mistyped path in DUNLIN_CA.
func LoginFromEnvironment() (client.Login, error) {
	if _, err := pathFromEnvironment(client.CAVariable); err != nil {
		return client.Login{}, err
	}
	return client.LoginFromEnvironment()
}

// pathFromEnvironment reads a variable that names an existing file or directory.
func pathFromEnvironment(variable string) (string, error) {
	path := os.Getenv(variable)
	return path, Misread(variable, path, literal.CheckSource(path))
}

// EncodingFlag is --encoding. Its Value is nil unless it is given.
type EncodingFlag struct {
	name  string
	Value encoding.Encoding
}

// Add registers the flag on a command.
func (e *EncodingFlag) Add(cmd *cobra.Command) {
	cmd.Flags().Var(e, "encoding", "`NAME` of the input's encoding, such as windows-1252 or utf-16le (default: UTF-8). A byte order mark overrides it")
}

// String returns the name as it was given.
func (e *EncodingFlag) String() string { return e.name }

// Type names the value in the help.
func (e *EncodingFlag) Type() string { return "string" }

// Set looks up an encoding.
func (e *EncodingFlag) Set(name string) (err error) {
	e.name = name
	e.Value, err = textfile.Encoding(name)
	return err
}

// NamesPath reports whether a flag names a local file or directory.
func NamesPath(flag string) bool {
	lastWord := flag[strings.LastIndex(flag, "-")+1:]
	return slices.Contains([]string{"file", "dir", "config", "history", "ledger"}, lastWord)
}

// CheckPaths refuses a remote location or a placeholder in a flag that names a local path.
func CheckPaths(flag string, given []string) error {
	if !NamesPath(flag) {
		return nil
	}
	check := literal.CheckPath
	if slices.Contains([]string{"file", "data-dir", "from-data-dir"}, flag) { // no command creates these
		check = literal.CheckSource
	}
	for _, path := range given {
		if err := check(path); err != nil {
			return Misread("--"+flag, path, err)
		}
	}
	return nil
}

// Misread completes an error of package literal, which may be nil.
func Misread(what, value string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s is %q, which %w", what, value, err)
}
