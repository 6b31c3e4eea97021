package serve

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/config"
)

func newConfigCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check or show a node's configuration",
		Long: `Read the settings as "dunlin serve" would: from its flags, the environment
(DUNLIN_…) and a file. These commands do not contact a node, so give them the same
flags and variables as the node has.`,
		Example: `  dunlin config check /etc/dunlin/dunlin.yaml
  dunlin config show /etc/dunlin/dunlin.yaml --changed`,
	}
	cmd.AddCommand(newConfigCheckCommand(), newConfigShowCommand())
	return cmd
}

func newConfigCheckCommand() *cobra.Command {
	var output cli.OutputFlag
	cmd := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Check a configuration without starting a node",
		Long: `Check the settings, and the certificate, token and audit files that they name.
It accepts all flags of "dunlin serve", changes nothing, and can run beside the node.

The exit code is 0 if all is valid, also with warnings; 2 for an invalid setting; and
1 if a file that the settings name cannot be used.`,
		Example: `  dunlin config check /etc/dunlin/dunlin.yaml
  DUNLIN_MEMORY_BUDGET=50% dunlin config check --config dunlin.yaml --zone b`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, _, err := explainConfig(cmd, args)
			if err != nil {
				return err
			}
			warnings, err := cfg.Check()
			printConfigWarnings(cmd, warnings)
			if err != nil {
				return err
			}
			file := cmd.Flag("config").Value.String()
			if output.JSON() {
				return cli.PrintJSON(cmd.OutOrStdout(), map[string]any{"valid": true, "file": file, "warnings": append([]string{}, warnings...)})
			}
			verdict := "The flags and variables are valid. No file was checked: name one to check it."
			if file != "" {
				verdict = text.Plain(file) + " is valid."
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), verdict)
			return err
		},
	}
	addServeFlags(cmd)
	output.Add(cmd, "table", "json")
	return cmd
}

func newConfigShowCommand() *cobra.Command {
	var output cli.OutputFlag
	var changed bool
	cmd := &cobra.Command{
		Use:   "show [FILE]",
		Short: "Show each setting's value and where it came from",
		Long: `Show the value that each setting would have, and whether it came from a flag, a
variable, the file or the default. The join token is never shown. It accepts all
flags of "dunlin serve".`,
		Example: `  dunlin config show /etc/dunlin/dunlin.yaml --changed
  dunlin config show --memory-budget 50% -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, values, err := explainConfig(cmd, args)
			if err != nil {
				return err
			}
			printConfigWarnings(cmd, cfg.Warnings)
			if changed {
				values = slices.DeleteFunc(values, func(v config.Value) bool { return v.Source == "default" })
			}
			if output.JSON() {
				return cli.PrintJSON(cmd.OutOrStdout(), map[string]any{"settings": values})
			}
			return printSettings(cmd.OutOrStdout(), values)
		},
	}
	addServeFlags(cmd)
	output.Add(cmd, "table", "json")
	cmd.Flags().BoolVar(&changed, "changed", false, "show only the settings that a flag, a variable or the file gives")
	return cmd
}

// addServeFlags adds the flags of the settings. Only the help of "dunlin serve" lists them.
func addServeFlags(cmd *cobra.Command) {
	config.AddFlags(cmd.Flags())
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = f.Name != "config" })
}

// explainConfig loads the settings. An argument stands for --config.
func explainConfig(cmd *cobra.Command, args []string) (config.Config, []config.Value, error) {
	if len(args) > 0 {
		if cmd.Flags().Changed("config") {
			return config.Config{}, nil, cli.Usage(errors.New("give the file either as an argument or with --config, not both"))
		}
		if err := cmd.Flags().Set("config", args[0]); err != nil {
			return config.Config{}, nil, err
		}
	}
	cfg, values, err := config.Explain(cmd.Flags(), os.Environ())
	if err != nil {
		return config.Config{}, nil, cli.Usage(err)
	}
	return cfg, values, nil
}

func printConfigWarnings(cmd *cobra.Command, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", text.Plain(warning))
	}
}

func printSettings(out io.Writer, values []config.Value) error {
	var rows [][]string
	for _, v := range values {
		source := strings.TrimSpace(v.Source + " " + v.Name)
		if v.Given != "" {
			source += fmt.Sprintf(", as %q", v.Given)
		}
		if v.Reason != "" {
			source += " (" + v.Reason + ")"
		}
		for _, lower := range v.Overrides {
			source += ", overrides " + lower.String()
		}
		rows = append(rows, []string{v.Key, cmp.Or(v.Text, `""`), source})
	}
	return text.Table(out, []string{"SETTING", "VALUE", "SOURCE"}, rows)
}
