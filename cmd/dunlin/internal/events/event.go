package events

import (
	"bufio"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
)

func newEventCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "event", Short: "Append, load, read, tail, export and erase events",
		Example: "  dunlin event append sessions < events.ndjson\n  dunlin event load -f events.ndjson --key line\n  dunlin event read sessions --limit 10\n  dunlin event tail 'harbour/*'",
	}
	cmd.AddCommand(newEventAppend(), newEventLoad(), newEventRead(), newEventTail(), newEventExport())
	return cmd
}

const eventReadHelp = `Read a stream's events in id order, which is the order of their times.

PREFIX* reads all streams whose names start with PREFIX, merged in that order. Quote
it for the shell. A trailing star always means a prefix, which also covers a stream of
that very name.

--type and --grep filter the events, and --limit counts those that pass. --grep looks
for exact text in the data: in a string's text, and in other JSON with and without escapes.
For patterns, fields and counts, use "dunlin query".

A prefix or a filter is read by a query, which the replicas evaluate. If the nodes cannot
run it, the command reads each stream, and may miss a stream that was created just now.
It then sorts the events before it prints any, beyond 32 MiB in a file in $TMPDIR.

Polling with --after misses events that arrive late with an earlier time. To consume
new events, use "dunlin event tail".`

func newEventRead() *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var f readFlags
	cmd := &cobra.Command{
		Use:   "read STREAM|PREFIX*",
		Short: "Read the events of a stream, or of all streams with a prefix",
		Long:  eventReadHelp,
		Example: `  dunlin event read sessions
  dunlin event read 'harbour/*' --order desc --limit 10 -o table
  dunlin event read 'shop/*' --since 1h --type ERROR --grep timeout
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
			search, err := f.search()
			if err != nil {
				return err
			}
			return nodes.With(cmd, func(c *client.Client) error { return readEvents(cmd, c, args, search, output) })
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "ndjson", "table")
	f.add(cmd)
	return cmd
}

// readFlags are the flags of dunlin event read that say what to read.
type readFlags struct {
	options client.ReadOptions
	filter  eventFilter
	times   timeflag.Range
	order   string
	prefix  string
}

func (f *readFlags) add(cmd *cobra.Command) {
	o := &f.options
	cli.AddLevelFlag(cmd, "r", &o.Level, cli.SerialLevels...)
	f.times.Add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.prefix, "prefix", "", "read all streams whose names start with `PREFIX`; a trailing star is optional")
	flags.StringVar(&o.After, "after", "", "continue after this event `ID`")
	flags.StringVar(&f.filter.typ, "type", "", "only events of this `TYPE`")
	flags.StringVar(&f.filter.text, "grep", "", "only events whose data contains this `TEXT`, in the same case")
	flags.IntVar(&o.Limit, "limit", 0, "maximum number of events; 0 reads all")
	flags.StringVar(&f.order, "order", "asc", "asc or desc")
}

// search checks the flags. The result is for the streams of --prefix.
func (f *readFlags) search() (*eventSearch, error) {
	o := f.options
	_, badFilter := f.filter.matcher()
	switch {
	case o.Limit < 0:
		return nil, cli.Usage(fmt.Errorf("--limit is %d: give at least 1, or 0 for all", o.Limit))
	case f.order != "asc" && f.order != "desc":
		return nil, cli.Usage(fmt.Errorf("--order is %q: give asc or desc", f.order))
	case badFilter != nil:
		return nil, cli.Usage(badFilter)
	}
	err := f.times.Resolve(&o)
	o.Desc = f.order == "desc"
	return &eventSearch{name: f.prefix, many: true, filter: f.filter, options: o}, err
}

// readEvents prints the stream or streams of the argument, or without one those of --prefix.
func readEvents(cmd *cobra.Command, c *client.Client, args []string, s *eventSearch, form cli.OutputFlag) error {
	ctx := cmd.Context()
	s.name, s.many = selectStreams(args, s.name, cmd.ErrOrStderr())
	progress := eventread.NewProgress(cmd)
	if progress.Terminal { // scripts expect nothing on standard error
		s.progress = progress.Report
	}
	var cutoff eventread.CutoffWarning
	defer cutoff.Print(cmd.ErrOrStderr())
	found := false
	watched := func(yield func(client.Event, error) bool) {
		for ev, err := range s.events(cutoff.Watch(ctx), c) {
			found = true
			if !yield(ev, err) {
				return
			}
		}
	}
	err := printEvents(eventread.NewWriter(progress), watched, s, form)
	progress.Clear()
	if err == nil && !found && !s.many && s.options.After == "" { // with --after, the user knows the stream
		explainNoEvents(ctx, c, s.name, cmd.ErrOrStderr())
	}
	return err
}

func printEvents(out *bufio.Writer, events iter.Seq2[client.Event, error], s *eventSearch, form cli.OutputFlag) error {
	if form.Value == "table" {
		return eventTable(out, events, s)
	}
	for ev, err := range events {
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		if err := eventread.WriteEvent(out, ev); err != nil {
			return err
		}
	}
	return out.Flush()
}

func eventTable(out *bufio.Writer, events iter.Seq2[client.Event, error], s *eventSearch) error {
	columns := func(all ...string) []string {
		if s.many {
			return all
		}
		return slices.Delete(all, 1, 2)
	}
	var rows [][]string
	for ev, err := range events {
		if err != nil {
			return err
		}
		if !s.many {
			ev.Stream = s.name
		}
		rows = append(rows, columns(ev.Time, queryprint.Stream(ev.Stream), ev.Type, queryprint.Data(ev, string(eventread.OneLine(ev.Data)))))
	}
	return errors.Join(text.Table(out, columns("TIME", "STREAM", "TYPE", "DATA"), rows), out.Flush())
}
