package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// This file refuses the command lines that an unset shell variable leaves behind (ADR 94).
// Without quotes, the variable vanishes, and its flag takes the next flag as its value. With quotes,
// it is an empty value, which would choose a default.

// checkSwallowedFlags refuses a value that spells a flag of the command, such as --tenant --dry-run. With =,
// any value is allowed. The parser does not keep that difference, so args is the whole command line.
func checkSwallowedFlags(flags *pflag.FlagSet, args []string) error {
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		taker := takesNextArgument(flags, args[i])
		if taker == nil {
			continue
		}
		i++
		if spellsFlag(flags, args[i]) {
			return fmt.Errorf("%s has no value, and would take the flag %s as one: is a shell variable unset? If that is the value, write --%s=%[2]s",
				args[i-1], args[i], taker.Name)
		}
	}
	return nil
}

// takesNextArgument returns the flag that the parser gives the argument after arg, if any.
func takesNextArgument(flags *pflag.FlagSet, arg string) *pflag.Flag {
	if name, long := strings.CutPrefix(arg, "--"); long {
		return ifTakesValue(flags.Lookup(name))
	}
	if f, rest := lastShorthand(flags, arg); rest == "" {
		return ifTakesValue(f)
	}
	return nil
}

func ifTakesValue(f *pflag.Flag) *pflag.Flag {
	if f == nil || f.NoOptDefVal != "" {
		return nil
	}
	return f
}

// lastShorthand reads an argument such as -yojson up to its first flag with a value, and returns that
// flag with what follows it. The flag is nil unless all letters up to there are flags.
func lastShorthand(flags *pflag.FlagSet, arg string) (last *pflag.Flag, rest string) {
	rest, short := strings.CutPrefix(arg, "-")
	for short && rest != "" && rest[0] != '=' {
		last = flags.ShorthandLookup(rest[:1])
		rest = rest[1:]
		if last == nil || ifTakesValue(last) != nil {
			break
		}
	}
	return last, rest
}

func spellsFlag(flags *pflag.FlagSet, value string) bool {
	if name, long := strings.CutPrefix(value, "--"); long {
		name, _, _ = strings.Cut(name, "=")
		return flags.Lookup(name) != nil
	}
	f, rest := lastShorthand(flags, value)
	// -ojson is a flag, but -offset is a word.
	return f != nil && (rest == "" || rest[0] == '=' || (f.Name == "output" && rest == "json"))
}

// placeFlags are the flags that say where a command acts: addresses, directories and locations.
var placeFlags = []string{"node", "admin", "http", "host", "base", "endpoint", "archive", "dir", "data-dir", "from-data-dir"}

// checkPlaceFlag refuses an empty address or directory, which would send the command to a default one.
func checkPlaceFlag(flag string, given []string) error {
	isBlank := func(value string) bool { return strings.TrimSpace(value) == "" }
	if slices.Contains(placeFlags, flag) && slices.ContainsFunc(given, isBlank) {
		return fmt.Errorf("--%s is empty: is a shell variable unset? Give a value, or leave the flag out for the default", flag)
	}
	return nil
}
