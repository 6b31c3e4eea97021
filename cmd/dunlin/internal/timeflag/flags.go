// Package timeflag reads the times that commands take in flags such as --since, with the same formats and
// zones everywhere. A time that cannot be read is a usage error.
package timeflag

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// Flags are --tz and --time-format.
type Flags struct {
	Zone, Format string
	Exact        bool // see timeparse.Parser.Exact
}

// Add registers the flags on a command.
func (t *Flags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.Zone, "tz", "", "`ZONE` for times without one, such as Europe/Berlin or +01:00 (default UTC)")
	cmd.Flags().StringVar(&t.Format, "time-format", "", "`FORMAT` of ambiguous times: s, ms, us, ns, unix, ticks, filetime, spreadsheet,\n"+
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

// Parser reads times as the flags say.
func (t *Flags) Parser() (timeparse.Parser, error) {
	p, err := timeparse.New(t.Format, t.Zone)
	if bad, ok := errors.AsType[*timeparse.OptionError](err); ok {
		return p, cli.Usage(fmt.Errorf("--%s %s", strings.ReplaceAll(bad.Option, "_", "-"), bad.Reason))
	}
	p.Flags, p.Exact = true, t.Exact
	return p, err
}

// resolve rewrites the time that a flag has, if any, in RFC 3339, which nodes of
// every release read alike.
func (t *Flags) resolve(flag string, value *string) error {
	at, err := t.At(flag, *value, time.Time{})
	if err == nil && *value != "" {
		*value = string(event.AppendTime(nil, at))
	}
	return err
}

// At reads the time that a flag has.
func (t *Flags) At(flag, value string, ifEmpty time.Time) (time.Time, error) {
	return t.parse(flag, value, ifEmpty, parseAge)
}

// DeleteUntil reads the time up to which a command deletes; zero if the value is empty. It refuses an age
// such as 6m: taken for minutes, that would delete the six months which its user meant to keep.
// It also refuses a date without a year that would lie in the future, and so delete everything.
func (t *Flags) DeleteUntil(flag, value string) (time.Time, error) {
	at, err := t.parse(flag, value, time.Time{}, func(text string) (time.Duration, error) {
		if err := units.CheckPeriod(text, 0); err != nil {
			return 0, err
		}
		return units.ParseDuration(text)
	})
	if err != nil {
		return at, err
	}
	p, err := t.Parser()
	if err == nil && at.After(time.Now()) && p.LacksYear(value) {
		return at, cli.Usage(fmt.Errorf("%s is %q, which has no year, and would mean %s, in the future: give the year", flag, value, client.FormatTime(at)))
	}
	return at, err
}

func (t *Flags) parse(flag, value string, ifEmpty time.Time, age func(string) (time.Duration, error)) (time.Time, error) {
	p, err := t.Parser()
	if err != nil || value == "" {
		return ifEmpty, err
	}
	at, err := p.ParseArgument(value, age)
	if err != nil {
		return at, cli.Usage(fmt.Errorf("%s %w", flag, err))
	}
	return at, nil
}

// CheckUnit refuses a number that was meant as an age, and would be read as a Unix time around 1970.
// Flags of release 0.3 and earlier must keep accepting such numbers.
func (t *Flags) CheckUnit(flag, value string) error {
	number, notNumber := strconv.ParseFloat(strings.TrimSpace(value), 64)
	at, notTime := t.At(flag, value, time.Time{})
	small := notNumber == nil && notTime == nil && number != 0 && at.Year() <= 1970
	if small && t.Format == "" {
		return cli.Usage(fmt.Errorf("%s is %q, which as a Unix time is in %d: give a unit, such as 24h", flag, value, at.Year()))
	}
	return nil
}

// parseAge reads the length of a relative time. An m alone means minutes, as in other log viewers.
func parseAge(text string) (time.Duration, error) {
	if err := units.CheckPeriod(text, ShortestWindow); err != nil {
		return 0, err
	}
	return units.ParseDuration(text)
}

// ShortestWindow makes units.CheckPeriod accept any m that stands alone.
const ShortestWindow = time.Nanosecond
