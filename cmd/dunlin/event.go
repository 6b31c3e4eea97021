package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
)

func newEventCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "event", Short: "Append, load, read and follow events",
		Example: "  dunlin event append sessions < events.ndjson\n  dunlin event load -f events.ndjson --key line\n  dunlin event read sessions --limit 10\n  dunlin event tail 'harbour/*'",
	}
	cmd.AddCommand(newEventAppend(), newEventLoad(), newEventRead(), newEventTail())
	return cmd
}

func newEventRead() *cobra.Command {
	var nodes httpFlag
	var output outputFlag
	var o client.ReadOptions
	var order string
	var times timeFlags
	cmd := &cobra.Command{
		Use:   "read STREAM",
		Short: "Read a stream's events, in order of their ids",
		Long: `Read a stream's events in order of their ids, which is their order in time.
Polling with --after can miss events that arrive late with an earlier time: to follow
a stream use "dunlin event tail".`,
		Example: `  dunlin event read sessions
  dunlin event read sessions --from 2026-01-01 --to 2026-02-01T12:00:00Z --order desc --limit 10 -o table`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if order != "asc" && order != "desc" {
				return &usageError{fmt.Errorf("--order is %q: give asc or desc", order)}
			}
			o.Desc = order == "desc"
			if err := cmp.Or(times.resolve("--from", &o.From), times.resolve("--to", &o.To)); err != nil {
				return err
			}
			c, err := nodes.client()
			if err != nil {
				return &usageError{err}
			}
			return wrap("event read", readEvents(cmd, c, args[0], o, output))
		},
	}
	nodes.add(cmd)
	output.add(cmd, "ndjson", "table")
	levelFlag(cmd, "r", &o.Level)
	times.add(cmd)
	f := cmd.Flags()
	f.StringVar(&o.From, "from", "", "first time: a date, RFC 3339, Unix time, or as a log spells it")
	f.StringVar(&o.To, "to", "", "end, exclusive; as --from")
	f.StringVar(&o.After, "after", "", "go on after this id")
	f.IntVar(&o.Limit, "limit", 0, "at most so many events; 0: all")
	f.StringVar(&order, "order", "asc", "asc or desc")
	return cmd
}

func readEvents(cmd *cobra.Command, c *client.Client, stream string, o client.ReadOptions, form outputFlag) error {
	out := bufio.NewWriter(cmd.OutOrStdout())
	if form.value == "table" {
		return readTable(cmd, c, stream, o, out)
	}
	for ev, err := range c.Events(cmd.Context(), stream, o) {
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

func readTable(cmd *cobra.Command, c *client.Client, stream string, o client.ReadOptions, out *bufio.Writer) error {
	var rows [][]string
	for ev, err := range c.Events(cmd.Context(), stream, o) {
		if err != nil {
			return err
		}
		rows = append(rows, []string{ev.Time, ev.Type, string(oneLine(ev.Data))})
	}
	return errors.Join(text.Table(out, []string{"TIME", "TYPE", "DATA"}, rows), out.Flush())
}

// outIsTerminal reports whether a person reads the output.
func outIsTerminal() bool { return term.IsTerminal(int(os.Stdout.Fd())) }
