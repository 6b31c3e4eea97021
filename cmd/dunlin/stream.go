package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/conc"
)

func newStreamCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "stream", Short: "List streams, find the busiest or largest, erase one",
		Example: "  dunlin stream list harbour/ -l\n  dunlin stream top --by size\n  dunlin stream erase harbour/tugs --wait",
	}
	cmd.AddCommand(newStreamList(), newStreamTop(), newStreamErase())
	return cmd
}

func newStreamList() *cobra.Command {
	var nodes httpFlag
	var output outputFlag
	var o client.ListOptions
	cmd := &cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List streams in order of name",
		Long: `List all streams, or those whose names start with PREFIX, in order of name. -l adds
the time of each stream's last event, its number of events, and their size. A ~ marks
an estimate, for a stream that is too large to count.`,
		Example: `  dunlin stream list harbour/
  dunlin stream list harbour/ -l --limit 20
  dunlin stream list --after harbour/pilots -o ndjson`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Limit < 0 {
				return &usageError{fmt.Errorf("--limit is %d: give at least 1, or 0 for all", o.Limit)}
			}
			o.Prefix = strings.Join(args, "")
			return nodes.with(cmd, func(c *client.Client) error { return listStreams(cmd, c, o, output) })
		},
	}
	nodes.add(cmd)
	output.add(cmd, "table", "ndjson")
	f := cmd.Flags()
	f.BoolVarP(&o.Details, "long", "l", false, "also show the last event's time, the number of events and their size")
	f.StringVar(&o.After, "after", "", "continue after this stream name")
	f.IntVar(&o.Limit, "limit", 0, "maximum number of streams; 0 lists all")
	return cmd
}

// listStreams writes streams as they come, unless they have to be aligned.
func listStreams(cmd *cobra.Command, c *client.Client, o client.ListOptions, form outputFlag) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	var rows [][]string
	for s, err := range c.Streams(cmd.Context(), o) {
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		switch {
		case form.value == "ndjson":
			err = writeStream(out, s, o.Details)
		case o.Details:
			rows = append(rows, streamRow(s))
		default:
			_, err = fmt.Fprintln(out, text.Plain(s.Name))
		}
		if err != nil {
			return err
		}
	}
	if o.Details && form.value == "table" {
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
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	return enc.Encode(line)
}

func streamRow(s client.Stream) []string {
	about := ""
	if s.About {
		about = "~"
	}
	return []string{s.Name, s.Last, about + strconv.FormatUint(s.Events, 10), about + text.Bytes(s.Bytes)}
}

func newStreamTop() *cobra.Command {
	var by string
	var limit int
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest or the largest streams",
		Long: `Show the streams with the most writes in the last few minutes, or with --by size the
largest. All figures are estimates, from a sample of writes and from file sizes.`,
		Example: "  dunlin stream top\n  dunlin stream top --by size --limit 5",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().StringVar(&by, "by", "writes", "writes or size")
	cmd.Flags().IntVar(&limit, "limit", 20, "number of streams to show")
	return asking(cmd, "table", func(c *client.Admin, _ []string) ([]client.HeavyStream, error) {
		return c.TopStreams(cmd.Context(), by, limit)
	}, func(out io.Writer, all []client.HeavyStream) error {
		header, unit := []string{"STREAM", "ABOUT EVENTS", "SIZE"}, ""
		if by == "writes" {
			header, unit = []string{"STREAM", "ABOUT EVENTS/S", "BYTES/S"}, "/s"
		}
		rows := make([][]string, len(all))
		for i, s := range all {
			rows[i] = []string{s.Name, strconv.FormatFloat(s.Events, 'f', digits(s.Events), 64), text.Bytes(uint64(s.Bytes)) + unit}
		}
		return text.Table(out, header, rows)
	})
}

// digits is how many digits after the point a figure deserves.
func digits(n float64) int {
	if n < 10 && n != float64(int(n)) {
		return 1
	}
	return 0
}

// eraseEvery is how often nodes are asked whether a stream is gone.
const eraseEvery = 5 * time.Second

func newStreamErase() *cobra.Command {
	var nodes httpFlag
	var output outputFlag
	var level string
	var wait bool
	var at int64
	cmd := &cobra.Command{
		Use:   "erase STREAM",
		Short: "Delete a stream, and confirm when it is gone from all disks",
		Long: `Delete a stream. A tombstone hides its events at once. Tombstone GC drops them about
25 minutes later, and they may remain in files longer. With --wait, the nodes rewrite
those files, and the command returns when no member's files hold any of the events.
It prints what it is waiting for: a node that is down must return or be removed. To
resume after an interruption, pass the --at value that was printed.

This covers what is kept of dunlin.events for undo. If a copy that was undropped or
restored under another name has the stream, --wait names it, and waits until it is gone
there too. It does not cover backups, the disks of removed nodes, stream names in logs
and storage manifests, or blocks that the file system has freed but not overwritten.`,
		Example: "  dunlin stream erase harbour/tugs --wait\n  dunlin stream erase harbour/tugs --wait --at 1773468031250114",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if at != 0 && !wait {
				return &usageError{errors.New("--at needs --wait: it resumes waiting for an earlier deletion")}
			}
			return nodes.with(cmd, func(c *client.Client) (err error) {
				if at == 0 {
					if at, err = c.EraseStream(cmd.Context(), args[0], level); err != nil {
						return err
					}
				}
				began := time.Now()
				if wait {
					fmt.Fprintf(cmd.ErrOrStderr(), "%s is deleted. To resume waiting later: --wait --at %d\n", args[0], at)
					if err := awaitErased(cmd, c, args[0], at); err != nil {
						return err
					}
				}
				return printErased(cmd, args[0], at, wait, time.Since(began), output)
			})
		},
	}
	nodes.add(cmd)
	output.add(cmd, "text", "json")
	levelFlag(cmd, "w", &level)
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until its events are gone from all disks")
	cmd.Flags().Int64Var(&at, "at", 0, "delete nothing, and wait for the earlier deletion with this `TIMESTAMP`")
	return cmd
}

// awaitErased asks until no node has anything any more, and says what it waits for when that
// changes. That no node answers is something to wait for too.
func awaitErased(cmd *cobra.Command, c *client.Client, stream string, at int64) error {
	told := ""
	for {
		waiting, err := c.Erased(cmd.Context(), stream, at)
		var lines []string
		for _, w := range waiting {
			lines = append(lines, fmt.Sprintf("waiting: node %s %s\n", w.Node, w.Why))
		}
		var refused *client.Problem
		switch {
		case cmd.Context().Err() != nil:
			return cmd.Context().Err()
		case errors.As(err, &refused) && refused.Status < 500:
			return err
		case err != nil:
			lines = []string{fmt.Sprintf("waiting: %v\n", err)}
		case len(waiting) == 0:
			return nil
		}
		if now := strings.Join(lines, ""); now != told {
			told = now
			fmt.Fprint(cmd.ErrOrStderr(), now)
		}
		if err := conc.Sleep(cmd.Context(), eraseEvery); err != nil {
			return err
		}
	}
}

func printErased(cmd *cobra.Command, stream string, at int64, gone bool, took time.Duration, form outputFlag) error {
	if form.json() {
		return printJSON(cmd.OutOrStdout(), struct {
			Stream string `json:"stream"`
			At     int64  `json:"at"` // of the deletion
			Erased bool   `json:"erased"`
		}{stream, at, gone})
	}
	line := fmt.Sprintf("%s is deleted; use --wait to confirm that its events are gone from all disks", stream)
	if gone {
		line = fmt.Sprintf("%s is gone from all disks, after %s", stream, took.Round(time.Second))
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), line)
	return err
}
