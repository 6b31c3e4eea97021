package timeflag

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// Range has the times of a read or an export: --since and --until, or --from and --to.
type Range struct {
	times                  Flags
	Since, Until, From, To string
}

// Add registers the flags on a command.
func (f *Range) Add(cmd *cobra.Command) {
	f.times.Add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.From, "from", "", "start `TIME`, inclusive: a date, RFC 3339, Unix time, a common log format, or 1h or now-1h for an hour ago")
	flags.StringVar(&f.To, "to", "", "end `TIME`, exclusive")
	flags.StringVar(&f.Since, "since", "", "start `TIME`: the same as --from")
	flags.StringVar(&f.Until, "until", "", "end `TIME`: the same as --to")
}

// Resolve checks the flags, and sets From and To.
func (f *Range) Resolve(o *client.ReadOptions) error {
	switch {
	case f.Since != "" && f.From != "":
		return cli.Usage(errors.New("give --since or --from, not both"))
	case f.Until != "" && f.To != "":
		return cli.Usage(errors.New("give --until or --to, not both"))
	}
	if err := cmp.Or(f.times.CheckUnit("--since", f.Since), f.times.CheckUnit("--until", f.Until)); err != nil {
		return err
	}
	for _, flag := range []struct {
		name  string
		value *string
	}{{"--from", &f.From}, {"--since", &f.Since}, {"--to", &f.To}, {"--until", &f.Until}} {
		if err := f.times.resolve(flag.name, flag.value); err != nil {
			return err
		}
	}
	o.From = cmp.Or(f.From, f.Since)
	o.To = cmp.Or(f.To, f.Until)
	return nil
}

// TypedName returns the name under which the user has given a flag that has two names, with its
// dashes. Without either, it returns the first.
func TypedName(given func(flag string) bool, name, alias string) (string, error) {
	switch {
	case given(name) && given(alias):
		return "", cli.Usage(fmt.Errorf("give --%s or --%s, not both", name, alias))
	case given(alias):
		return "--" + alias, nil
	}
	return "--" + name, nil
}

// AddAlias gives a flag of a time or a position a second name. Both names set one variable.
func AddAlias(cmd *cobra.Command, value *string, name, alias, kind string) {
	byDefault := *value
	cmd.Flags().StringVar(value, alias, "", fmt.Sprintf("%s: the same as --%s", kind, name))
	*value = byDefault
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Earlier returns the earlier of two times.
func Earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
