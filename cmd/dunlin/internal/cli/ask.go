package cli

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
)

// CommandName is a command's path without "dunlin", such as "kv put".
func CommandName(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ")
}

// Asking makes a command of one question to an admin port. With -o json it prints the answer as
// JSON, and else by show. form is what -o calls the output of show: "text" or "table".
func Asking[T any](cmd *cobra.Command, form string, ask func(c *client.Admin, args []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	return AskingWith(cmd, &AdminCommand{}, form, ask, show)
}

// AdminCommand has the flags of a command that AskingWith has made.
type AdminCommand struct {
	Port   AdminFlag
	Output OutputFlag
}

// AskingWith is Asking for a command that needs its flags.
func AskingWith[T any](cmd *cobra.Command, flags *AdminCommand, form string, ask func(*client.Admin, []string) (T, error), show func(io.Writer, T) error) *cobra.Command {
	flags.Port.Add(cmd)
	flags.Output.Add(cmd, form, "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return flags.Port.With(cmd, func(c *client.Admin) error {
			answer, err := ask(c, args)
			if err != nil {
				return err
			}
			return flags.Output.Print(cmd, answer, func(out io.Writer) error { return show(out, answer) })
		})
	}
	return cmd
}

// ShowAnswer makes a command ask one node's admin port a question, and print the
// answer: as a table, or as it came.
func ShowAnswer[T any](cmd *cobra.Command, ask func(*client.Admin, context.Context) (json.RawMessage, error), table func(io.Writer, T) error) *cobra.Command {
	var port AdminFlag
	var output OutputFlag
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return port.With(cmd, func(c *client.Admin) error {
			raw, err := ask(c, cmd.Context())
			if err != nil {
				return err
			}
			return Show(cmd.OutOrStdout(), output, raw, table)
		})
	}
	port.Add(cmd)
	output.Add(cmd, "table", "json")
	return cmd
}

// Show prints an answer as it came, or decodes it for a table.
func Show[T any](out io.Writer, o OutputFlag, raw json.RawMessage, table func(io.Writer, T) error) error {
	if o.JSON() {
		return printDecoded(out, raw, PrintJSON)
	}
	return printDecoded(out, raw, table)
}

func printDecoded[T any](out io.Writer, raw json.RawMessage, write func(io.Writer, T) error) error {
	answer, err := nodehttp.Decode[T](raw, nil)
	if err != nil {
		return err
	}
	return write(out, answer)
}
