package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var update = flag.Bool("update", false, "rewrite docs/reference/cli.md")

const referencePath = "../../docs/reference/cli.md"

func TestReferenceIsCurrent(t *testing.T) {
	t.Setenv("HOME", "~") // it is in the default of --history
	want := reference(newRootCommand())
	if *update {
		if err := os.WriteFile(referencePath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(referencePath); err != nil || string(got) != want {
		t.Errorf("docs/reference/cli.md is out of date (%v): run go test ./cmd/dunlin -run TestReferenceIsCurrent -update", err)
	}
}

// reference is the help of all commands in Markdown.
func reference(root *cobra.Command) string {
	var index, sections strings.Builder
	var add func(*cobra.Command)
	add = func(cmd *cobra.Command) {
		name := cmd.CommandPath()
		if cmd.Parent() == root {
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), cmd.Short)
		}
		fmt.Fprintf(&sections, "\n## %s\n\n```text\n%s\n", name, cmp.Or(cmd.Long, cmd.Short+"."))
		if cmd.HasAvailableFlags() {
			fmt.Fprintf(&sections, "\nUsage:\n  %s\n", cmd.UseLine())
		}
		fmt.Fprintf(&sections, "\nExamples:\n%s\n", cmd.Example)
		serve := name == "dunlin serve"
		if cmd.HasAvailableFlags() && !serve {
			fmt.Fprintf(&sections, "\nFlags:\n%s", cmd.Flags().FlagUsages())
		}
		sections.WriteString("```\n")
		if serve {
			sections.WriteString("\nIts flags are in the [configuration reference](configuration.md).\n")
		}
		for _, child := range cmd.Commands() {
			add(child)
		}
	}
	add(root)
	return "# Command line\n\n<!-- Generated from the commands' help: go test ./cmd/dunlin -run TestReferenceIsCurrent -update -->\n\n" +
		"| command | purpose |\n|---|---|\n" + index.String() + sections.String()
}
