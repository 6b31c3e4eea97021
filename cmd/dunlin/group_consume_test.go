package main

import (
	"io"
	"strings"
	"testing"
)

// TestConsumeChecksItsCommandLine has no node: each mistake must be found before the first request.
func TestConsumeChecksItsCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"":                                     "give the group's name",
		"-- g cat":                             `name before "--"`,
		"g cat":                                `put "--" before a program`,
		"g cat -- -n":                          `put "--" before a program`,
		"g --":                                 "no program follows",
		"g --exec cat -- cat":                  "either --exec or a program",
		"g --exec=":                            "--exec is empty",
		"g --at-most-once -- cat":              "no effect with a command",
		"g --exec-timeout 0s":                  "must be above 0",
		"g --batch-size 0":                     "give 1 to 1000",
		"g --batch-size 1001":                  "give 1 to 1000",
		"g --parallel 0":                       "--parallel is 0",
		"g --attempts 0 -- cat":                "--attempts is 0",
		"g --attempts 2":                       "need a command",
		"g --dead-letter d":                    "need a command",
		"g --dead-letter= -- cat":              "name one stream",
		"g --dead-letter d/* -- cat":           "name one stream",
		"g --dead-letter-limit 3 -- cat":       "without --dead-letter",
		"g --dead-letter-limit 0 -- cat":       "--dead-letter-limit is 0",
		"g --dead-letter-period 1m -- cat":     "without --dead-letter",
		"g --dead-letter-period 0s -- cat":     "give 1s to 720h",
		"g --retry-code 75":                    "need a command",
		"g --retry-code 0 -- cat":              "cannot be a verdict",
		"g --park-code 127 -- cat":             "cannot be a verdict",
		"g --park-code 3 --retry-code 3 -- a":  "one meaning",
		"g --dead-letter a --dead-letter b":    "more than once",
		"g -- ./missing-program --live --help": `cannot run "./missing-program"`,
	} {
		wantCode := 2
		if strings.HasPrefix(want, "cannot run") {
			wantCode = 1
		}
		var loud strings.Builder
		code := run(t.Context(), strings.Fields("group consume --http http://127.0.0.1:1 "+line), io.Discard, &loud)
		if code != wantCode || !strings.Contains(loud.String(), want) {
			t.Errorf("%s: exit code %d, want %d with %q:\n%s", line, code, wantCode, want, &loud)
		}
	}
}

func TestReplayChecksItsCommandLine(t *testing.T) {
	for line, want := range map[string]string{
		"g --dead-letter= -- cat":             "name one stream",
		"g --dead-letter d":                   "say where the events go",
		"g --dead-letter d/* --dry-run":       "name one stream",
		"g --dead-letter d --append -- cat":   "either --append or a command",
		"g --dead-letter d --error= -- cat":   "--error is empty",
		"g --dead-letter d --since= -- cat":   "--since is empty",
		"g --dead-letter d --since 24 -- cat": "give a unit",
	} {
		var loud strings.Builder
		code := run(t.Context(), strings.Fields("group replay --http http://127.0.0.1:1 "+line), io.Discard, &loud)
		if code != 2 || !strings.Contains(loud.String(), want) {
			t.Errorf("%s: exit code %d, want 2 with %q:\n%s", line, code, want, &loud)
		}
	}
}
