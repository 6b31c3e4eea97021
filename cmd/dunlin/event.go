package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
)

func newEventCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "event", Short: "Append, load, read, tail and export events",
		Example: "  dunlin event append sessions < events.ndjson\n  dunlin event load -f events.ndjson --key line\n  dunlin event read sessions --limit 10\n  dunlin event tail 'harbour/*'",
	}
	cmd.AddCommand(newEventAppend(), newEventLoad(), newEventRead(), newEventTail(), newEventExport())
	return cmd
}

func newEventRead() *cobra.Command {
	var nodes httpFlag
	var output outputFlag
	var o client.ReadOptions
	var order, prefix string
	var times timeFlags
	cmd := &cobra.Command{
		Use:   "read STREAM|PREFIX*",
		Short: "Read the events of a stream, or of all streams with a prefix",
		Long: `Read a stream's events in id order, which is the order of their times.

PREFIX* reads all streams whose names start with PREFIX, merged in that order. Quote
it for the shell. If a stream has exactly that name, star included, only that stream
is read: use --prefix in scripts. The streams are listed from one replica each, so a
stream that was created just now may be missed. To search many streams, use
"dunlin event export": it does not merge, and costs the nodes less.

Polling with --after misses events that arrive late with an earlier time. To consume
new events, use "dunlin event tail".`,
		Example: `  dunlin event read sessions
  dunlin event read 'harbour/*' --order desc --limit 10 -o table
  dunlin event read sessions --from 2026-01-01 --to 2026-02-01T12:00:00Z`,
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("prefix") {
				return cobra.ExactArgs(1)(cmd, args)
			}
			if len(args) > 0 {
				return errors.New("give a stream or --prefix, not both")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.Limit < 0 {
				return &usageError{fmt.Errorf("--limit is %d: give at least 1, or 0 for all", o.Limit)}
			}
			if order != "asc" && order != "desc" {
				return &usageError{fmt.Errorf("--order is %q: give asc or desc", order)}
			}
			o.Desc = order == "desc"
			if err := cmp.Or(times.resolve("--from", &o.From), times.resolve("--to", &o.To)); err != nil {
				return err
			}
			return nodes.with(cmd, func(c *client.Client) error { return readEvents(cmd, c, args, prefix, o, output) })
		},
	}
	nodes.add(cmd)
	output.add(cmd, "ndjson", "table")
	levelFlag(cmd, "r", &o.Level, serialLevels...)
	times.add(cmd)
	f := cmd.Flags()
	f.StringVar(&prefix, "prefix", "", "read all streams whose names start with `PREFIX`")
	f.StringVar(&o.From, "from", "", "start `TIME`, inclusive: a date, RFC 3339, Unix time, a common log format, or 1h or now-1h for an hour ago")
	f.StringVar(&o.To, "to", "", "end `TIME`, exclusive")
	f.StringVar(&o.After, "after", "", "continue after this event `ID`")
	f.IntVar(&o.Limit, "limit", 0, "maximum number of events; 0 reads all")
	f.StringVar(&order, "order", "asc", "asc or desc")
	return cmd
}

// readEvents prints the stream or streams of the argument, or without one those with the prefix.
func readEvents(cmd *cobra.Command, c *client.Client, args []string, prefix string, o client.ReadOptions, form outputFlag) (err error) {
	ctx, many := cmd.Context(), true
	if len(args) > 0 {
		if prefix, many, err = prefixOf(ctx, c, args[0], o.Level, cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	events := eventsWithPrefix(ctx, c, prefix, o)
	if !many {
		events = c.Events(ctx, args[0], o)
	}
	found := false
	watched := func(yield func(client.Event, error) bool) {
		for ev, err := range events {
			found = true
			if !yield(ev, err) {
				return
			}
		}
	}
	err = printEvents(bufio.NewWriter(cmd.OutOrStdout()), watched, many, form)
	if err == nil && !found && !many && o.After == "" { // with --after, the user knows the stream
		explainNoEvents(ctx, c, args[0], cmd.ErrOrStderr())
	}
	if err == nil && !found && len(args) == 0 {
		explainStarredPrefix(prefix, cmd.ErrOrStderr())
	}
	return err
}

func printEvents(out *bufio.Writer, events iter.Seq2[client.Event, error], many bool, form outputFlag) error {
	if form.value == "table" {
		return eventTable(out, events, many)
	}
	for ev, err := range events {
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		if err := writeEvent(out, ev); err != nil {
			return err
		}
	}
	return out.Flush()
}

// writeEvent writes an event as a line, its data as it was stored.
func writeEvent(out *bufio.Writer, ev client.Event) error {
	head, err := json.Marshal(struct {
		Stream string `json:"stream,omitempty"`
		ID     string `json:"id"`
		Time   string `json:"time"`
		Type   string `json:"type,omitempty"`
	}{ev.Stream, ev.ID, ev.Time, ev.Type})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "%s,\"data\":%s}\n", head[:len(head)-1], oneLine(ev.Data))
	return err
}

// oneLine replaces the line breaks between the tokens of JSON.
func oneLine(data []byte) []byte {
	return bytes.Map(func(r rune) rune {
		if r == '\n' || r == '\r' {
			return ' '
		}
		return r
	}, data)
}

func eventTable(out *bufio.Writer, events iter.Seq2[client.Event, error], withStreams bool) error {
	columns := func(all ...string) []string {
		if withStreams {
			return all
		}
		return slices.Delete(all, 1, 2)
	}
	var rows [][]string
	for ev, err := range events {
		if err != nil {
			return err
		}
		rows = append(rows, columns(ev.Time, ev.Stream, ev.Type, string(oneLine(ev.Data))))
	}
	return errors.Join(text.Table(out, columns("TIME", "STREAM", "TYPE", "DATA"), rows), out.Flush())
}

// outIsTerminal reports whether a person reads the output.
func outIsTerminal() bool { return term.IsTerminal(int(os.Stdout.Fd())) }
