package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestSwallowedFlags(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.String("tenant", "", "")
	flags.StringP("output", "o", "", "")
	flags.StringP("execute", "e", "", "")
	flags.Bool("dry-run", false, "")
	flags.BoolP("yes", "y", false, "")
	for line, refused := range map[string]bool{
		"erase q --yes --tenant --dry-run": true,
		"--tenant --dry-run=true q":        true,
		"--tenant --tenant a":              true,
		"--tenant --output=json":           true,
		"--tenant -y":                      true,
		"--tenant -o json":                 true,
		"--tenant -ojson":                  true,
		"--tenant -yo=json":                true,
		"-e --dry-run":                     true,
		"-ye --dry-run":                    true,
		"--tenant a -e --yes":              true,

		"--tenant=--dry-run":        false,
		"--tenant= --dry-run":       false,
		"-e=--dry-run":              false,
		"-ojson --dry-run":          false,
		"--yes --dry-run":           false,
		"-y --dry-run":              false,
		"--tenant --other":          false,
		"--tenant -1h":              false,
		"--tenant -offset":          false,
		"--tenant - --dry-run":      false,
		"--tenant -é":               false,
		"--tenant e --dry-run":      false,
		"-- prog --tenant --yes":    false,
		"tenant --dry-run --tenant": false,
	} {
		if err := checkSwallowedFlags(flags, strings.Fields(line)); (err != nil) != refused {
			t.Errorf("%s: %v", line, err)
		}
	}
}
