package events

import (
	"bufio"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

func newStreamCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "stream", Short: "List streams, find the busiest or largest, erase them, and set their retention",
		Example: "  dunlin stream list harbour/ -l\n  dunlin stream top --by size\n  dunlin stream erase harbour/tugs --wait",
	}
	cmd.AddCommand(newStreamList())
	return cmd
}

func newStreamList() *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var o client.ListOptions
	cmd := &cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List streams in order of name",
		Long: `List all streams, or those whose names start with PREFIX, in order of name. A trailing
star is optional. -l adds the time of each stream's last event, its number of events,
and their size. A ~ marks an estimate, for a stream that is too large to count.

A terminal, and -l, show a stream that was pushed to Loki's API by its tenant and labels.
Its name, which other commands take, starts with loki/TENANT/: -o ndjson gives it.`,
		Example: `  dunlin stream list harbour/
  dunlin stream list harbour/ -l --limit 20
  dunlin stream list --after harbour/pilots -o ndjson`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Limit < 0 {
				return cli.Usage(fmt.Errorf("--limit is %d: give at least 1, or 0 for all", o.Limit))
			}
			o.Prefix = strings.TrimSuffix(strings.Join(args, ""), "*")
			return nodes.With(cmd, func(c *client.Client) error { return listStreams(cmd, c, o, output) })
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "table", "ndjson")
	f := cmd.Flags()
	f.BoolVarP(&o.Details, "long", "l", false, "also show the last event's time, the number of events and their size")
	f.StringVar(&o.After, "after", "", "continue after this stream name")
	f.IntVar(&o.Limit, "limit", 0, "maximum number of streams; 0 lists all")
	return cmd
}

// listStreams writes streams as they come, unless they have to be aligned.
func listStreams(cmd *cobra.Command, c *client.Client, o client.ListOptions, form cli.OutputFlag) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	var rows [][]string
	listed, terminal := 0, cli.OutIsTerminal()
	for s, err := range c.Streams(cmd.Context(), o) {
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		listed++
		switch {
		case form.Value == "ndjson":
			err = writeStream(out, s, o.Details)
		case o.Details:
			rows = append(rows, streamRow(s))
		case terminal:
			_, err = fmt.Fprintln(out, text.Plain(queryprint.Stream(s.Name)))
		default: // a script may pass the names on
			_, err = fmt.Fprintln(out, text.Plain(s.Name))
		}
		if err != nil {
			return err
		}
	}
	if listed == 0 && o.Prefix != "" && o.After == "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "No stream has the prefix %q.\n", o.Prefix)
	}
	if o.Details && form.Value == "table" {
		return errors.Join(text.Table(out, []string{"STREAM", "LAST EVENT", "EVENTS", "SIZE"}, rows), out.Flush())
	}
	return out.Flush()
}

func writeStream(out *bufio.Writer, s client.Stream, details bool) error {
	var line any = s
	if !details {
		line = struct {
			Stream string `json:"stream"`
		}{s.Name}
	}
	return cli.PrintLine(out, line)
}

func streamRow(s client.Stream) []string {
	about := ""
	if s.About {
		about = "~"
	}
	return []string{queryprint.Stream(s.Name), s.Last, about + strconv.FormatUint(s.Events, 10), about + text.Bytes(s.Bytes)}
}
