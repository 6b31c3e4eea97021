package main

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

func newVersionCommand() *cobra.Command {
	var output cli.OutputFlag
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version of this binary",
		Example: "  dunlin version -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			info := struct {
				Version string `json:"version"`
				Go      string `json:"go"`
				System  string `json:"system"`
				Cgo     bool   `json:"cgo"`
			}{version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, builtWithCgo()}
			if output.JSON() {
				return cli.PrintJSON(cmd.OutOrStdout(), info)
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "dunlin %s (%s, %s, cgo %v)\n", info.Version, info.Go, info.System, info.Cgo)
			return err
		},
	}
	output.Add(cmd, "table", "json")
	return cmd
}

// versionOf is the version that the linker has set, or else the module's, which go install records.
func versionOf(linked string, build *debug.BuildInfo) string {
	if linked != "dev" || build == nil || !strings.HasPrefix(build.Main.Version, "v") {
		return linked
	}
	return build.Main.Version
}

// builtWithCgo tells whether Pebble's memory lives outside the Go heap.
func builtWithCgo() bool {
	build, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"})
}
