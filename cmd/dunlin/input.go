package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// openInput opens the named file, or standard input for "-" or nothing.
func openInput(cmd *cobra.Command, args []string) (io.Reader, func(), error) {
	if len(args) == 0 || args[0] == "-" {
		return cmd.InOrStdin(), func() {}, nil
	}
	if err := literal.CheckSource(args[0]); err != nil {
		return nil, nil, &usageError{misread("the file", args[0], err)}
	}
	f, err := os.Open(args[0])
	if err != nil {
		return nil, nil, err
	}
	return f, func() { _ = f.Close() }, nil // it was only read
}

// loginFromEnvironment also explains a mistyped path in DUNLIN_CA.
func loginFromEnvironment() (client.Login, error) {
	if _, err := pathFromEnvironment(client.CAVariable); err != nil {
		return client.Login{}, err
	}
	return client.LoginFromEnvironment()
}

// pathFromEnvironment reads a variable that names an existing file or directory.
func pathFromEnvironment(variable string) (string, error) {
	path := os.Getenv(variable)
	return path, misread(variable, path, literal.CheckSource(path))
}

// encodingFlag is --encoding. Its value is nil unless it is given.
type encodingFlag struct {
	name  string
	value encoding.Encoding
}

func (e *encodingFlag) add(cmd *cobra.Command) {
	cmd.Flags().Var(e, "encoding", "`NAME` of the input's encoding, such as windows-1252 or utf-16le (default: UTF-8). A byte order mark overrides it")
}

func (e *encodingFlag) String() string { return e.name }
func (e *encodingFlag) Type() string   { return "string" }

func (e *encodingFlag) Set(name string) (err error) {
	e.name = name
	e.value, err = textfile.Encoding(name)
	return err
}

// timeFlags are --tz and --time-format.
type timeFlags struct {
	zone, format string
	exact        bool // see timeparse.Parser.Exact
}

func (t *timeFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.zone, "tz", "", "`ZONE` for times without one, such as Europe/Berlin or +01:00 (default UTC)")
	cmd.Flags().StringVar(&t.format, "time-format", "", "`FORMAT` of ambiguous times: s, ms, us, ns, unix, ticks, filetime, spreadsheet,\n"+
		"julian, digits, dmy, mdy, or a strftime, Go or Java pattern")
	cmd.PreRun = warnOfUnusedTimeFlags
}

// warnOfUnusedTimeFlags is for commands that read times only from their flags. Users expect --tz to
// change the output too.
func warnOfUnusedTimeFlags(cmd *cobra.Command, _ []string) {
	flags := cmd.Flags()
	bounds := slices.DeleteFunc([]string{"since", "until", "from", "to", "after"}, func(name string) bool { return flags.Lookup(name) == nil })
	if len(bounds) == 0 || slices.ContainsFunc(bounds, flags.Changed) {
		return
	}
	for _, name := range []string{"tz", "time-format"} {
		if flags.Changed(name) {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: --%s has no effect: it applies to the time of a flag such as --%s, and not to the output\n", name, bounds[0])
		}
	}
}

func (t *timeFlags) parser() (timeparse.Parser, error) {
	p, err := timeparse.New(t.format, t.zone)
	if bad, ok := errors.AsType[*timeparse.OptionError](err); ok {
		return p, &usageError{fmt.Errorf("--%s %s", strings.ReplaceAll(bad.Option, "_", "-"), bad.Reason)}
	}
	p.Flags, p.Exact = true, t.exact
	return p, err
}

// resolve rewrites the time that a flag has, if any, in RFC 3339, which nodes of
// every release read alike.
func (t *timeFlags) resolve(flag string, value *string) error {
	at, err := t.at(flag, *value, time.Time{})
	if err == nil && *value != "" {
		*value = string(event.AppendTime(nil, at))
	}
	return err
}

// at reads the time that a flag has.
func (t *timeFlags) at(flag, value string, ifEmpty time.Time) (time.Time, error) {
	return t.parse(flag, value, ifEmpty, parseAge)
}

// deleteUntil reads the time up to which a command deletes; zero if the value is empty. It refuses an age
// such as 6m: taken for minutes, that would delete the six months which its user meant to keep.
// It also refuses a date without a year that would lie in the future, and so delete everything.
func (t *timeFlags) deleteUntil(flag, value string) (time.Time, error) {
	at, err := t.parse(flag, value, time.Time{}, func(text string) (time.Duration, error) {
		if err := units.CheckPeriod(text, 0); err != nil {
			return 0, err
		}
		return units.ParseDuration(text)
	})
	if err != nil {
		return at, err
	}
	p, err := t.parser()
	if err == nil && at.After(time.Now()) && p.LacksYear(value) {
		return at, &usageError{fmt.Errorf("%s is %q, which has no year, and would mean %s, in the future: give the year", flag, value, client.FormatTime(at))}
	}
	return at, err
}

func (t *timeFlags) parse(flag, value string, ifEmpty time.Time, age func(string) (time.Duration, error)) (time.Time, error) {
	p, err := t.parser()
	if err != nil || value == "" {
		return ifEmpty, err
	}
	at, err := p.ParseArgument(value, age)
	if err != nil {
		return at, &usageError{fmt.Errorf("%s %w", flag, err)}
	}
	return at, nil
}

// checkUnit refuses a number that was meant as an age, and would be read as a Unix time around 1970.
// Flags of release 0.3 and earlier must keep accepting such numbers.
func (t *timeFlags) checkUnit(flag, value string) error {
	number, notNumber := strconv.ParseFloat(strings.TrimSpace(value), 64)
	at, notTime := t.at(flag, value, time.Time{})
	small := notNumber == nil && notTime == nil && number != 0 && at.Year() <= 1970
	if small && t.format == "" {
		return &usageError{fmt.Errorf("%s is %q, which as a Unix time is in %d: give a unit, such as 24h", flag, value, at.Year())}
	}
	return nil
}

// parseAge reads the length of a relative time. An m alone means minutes, as in other log viewers.
func parseAge(text string) (time.Duration, error) {
	if err := units.CheckPeriod(text, shortestWindow); err != nil {
		return 0, err
	}
	return units.ParseDuration(text)
}
