package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// eachFlag calls visit for every flag with a value, of every command.
func eachFlag(cmd *cobra.Command, visit func(path []string, f *pflag.Flag)) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "bool" {
			visit(strings.Fields(cmd.CommandPath())[1:], f)
		}
	})
	for _, child := range cmd.Commands() {
		eachFlag(child, visit)
	}
}

// parseFlags checks a command line, and runs nothing.
func parseFlags(t *testing.T, path []string, flags ...string) (*cobra.Command, error) {
	t.Helper()
	cmd, _, err := newRootCommand().Find(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.ParseFlags(flags); err != nil {
		return cmd, err
	}
	return cmd, cmd.ValidateArgs(nil)
}

func TestNoFlagDropsAValue(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	settings := settingFlags()
	eachFlag(newRootCommand(), func(path []string, f *pflag.Flag) {
		if isOverride(f) {
			return
		}
		name := "--" + f.Name
		cmd, err := parseFlags(t, path, name, "11", name, "22")
		value := cmd.Flag(f.Name).Value.String()
		refused := cli.ExitCode(err) == 2 && strings.Contains(err.Error(), name+" is given more than once")
		usesBoth := strings.Contains(value, "11") && strings.Contains(value, "22")
		isScalarSetting := cmd.Flag("config") != nil && settings.Lookup(f.Name) != nil && !cli.NamesPath(f.Name) && f.Name != "join" && f.Name != "http-hosts"
		if !refused && !usesBoth && !isScalarSetting {
			t.Errorf("%v %s: the value is %s, and the error %v", path, name, value, err)
		}
	})
}

func TestOverridesKeepWorking(t *testing.T) {
	for _, c := range []struct{ command, flags, flag, want string }{
		{"status", "-o table -o json", "output", "json"},
		{"status", "--node a --node a", "node", "a"},
		{"event export", "--r one --r all", "r", "all"},
		{"event load", "--tz UTC --tz Europe/Berlin", "tz", "Europe/Berlin"},
		{"doctor", "--wait 1m --wait 6m", "wait", "6m0s"},
		{"serve", "--log-level info --log-level debug --zone a --zone b --insecure --insecure=false", "zone", "b"},
	} {
		cmd, err := parseFlags(t, strings.Fields(c.command), strings.Fields(c.flags)...)
		if got := cmd.Flag(c.flag).Value.String(); err != nil || got != c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}

// TestNoFlagTakesAPlaceholderForAPath finds the flags by their help, so that one with an unusual
// name is noticed.
func TestNoFlagTakesAPlaceholderForAPath(t *testing.T) {
	found := 0
	eachFlag(newRootCommand(), func(path []string, f *pflag.Flag) {
		kind, _ := pflag.UnquoteUsage(f)
		isPath := kind == "FILE" || kind == "PATH" || strings.HasPrefix(kind, "DIR") || cli.NamesPath(f.Name)
		if !isPath || path[0] == "serve" || path[0] == "config" { // package config tests the settings
			return
		}
		found++
		if _, err := parseFlags(t, path, "--"+f.Name, "$HOME/x"); err == nil || !strings.Contains(err.Error(), "placeholder $HOME") {
			t.Errorf("%v --%s: %v", path, f.Name, err)
		}
	})
	if found == 0 {
		t.Error("no flag names a path")
	}
}

func TestMisreadInputExitsWithTwo(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"event load -f a -f b":                      "--file is given more than once",
		"cql -e a -e a":                             "--execute is given more than once",
		"status --node a --node b":                  "with commas",
		"backup export d --table a.b --table a.c":   "--table is given more than once",
		"config check --data-dir a --data-dir b":    "--data-dir is given more than once",
		"backup prune d --keep 6m":                  "write 6min for minutes, or 180d for months",
		"backup prune d --keep 2y5m7d3h":            "5m may mean minutes or months",
		"backup create backup@nas:/srv":             "another machine",
		"backup create d --from-data-dir . nas:/n2": "another machine",
		"event append s ~/events":                   "full path",
		"config check ~/dunlin.yaml":                "full path",
		"config check --data-dir ${X}":              "placeholder ${X}",
		"table set k.t --retention 7d --admin=":     "--admin is empty",
		"status --data-dir=":                        "--data-dir is empty",
		"backup prune d --keep 0 --endpoint=":       "--endpoint is empty",
		"dev --wipe --dir=":                         "--dir is empty",
		"config check --data-dir=":                  "--data-dir is empty",
		"event erase q --yes --tenant --dry-run":    "write --tenant=--dry-run",
		"event erase q --until 6m":                  "write 6min for minutes, or 180d for months",
		"event erase q --to now-6m":                 "write 6min for minutes, or 180d for months",
		"event export --to 2027":                    "--to is ambiguous",
	} {
		var loud bytes.Buffer
		if code := run(t.Context(), strings.Fields(line), io.Discard, &loud); code != 2 || !strings.Contains(loud.String(), want) {
			t.Errorf("%s: exit code %d, %s", line, code, &loud)
		}
	}
}
