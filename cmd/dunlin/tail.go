package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/event"
)

func newEventTail() *cobra.Command {
	var nodes httpFlag
	var output outputFlag
	var o client.TailOptions
	var times timeFlags
	cmd := &cobra.Command{
		Use:   "tail [STREAM|PREFIX*]",
		Short: "Print events as they are written",
		Long: `Print the events of one stream, of all streams with a prefix, or of all streams, in
ingest order. Ctrl-C stops it and prints a watermark. Pass that to --after to resume
without missing an event. To share the work, give each consumer its own --part.

A trailing star always means a prefix, which also covers a stream of that very name.`,
		Example: `  dunlin event tail harbour/tugs
  dunlin event tail 'harbour/*' --after 2026-03-14T06:00:00Z
  dunlin event tail --after start --part 2/8 -o ndjson | ./count`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				prefix, many := strings.CutSuffix(args[0], "*")
				if many {
					o.Prefix = prefix
				} else if o.Stream = args[0]; o.Stream == "" {
					return &usageError{errors.New("the stream's name is empty: leave it out to tail all streams")}
				}
			}
			if o.Stream != "" && o.Part != "" {
				return &usageError{errors.New("--part divides streams among consumers, so it cannot be used with a single stream")}
			}
			isCursor := o.After == "start" || o.After == "now" || strings.Contains(o.After, "~")
			if !isCursor {
				if err := times.resolve("--after", &o.After); err != nil {
					return err
				}
			}
			f := &follower{out: bufio.NewWriter(cmd.OutOrStdout()), loud: cmd.ErrOrStderr(), lines: output.value == "ndjson"}
			return nodes.with(cmd, func(c *client.Client) error { return f.follow(cmd.Context(), c, o) })
		},
	}
	nodes.add(cmd)
	output.add(cmd, "text", "ndjson")
	levelFlag(cmd, "r", &o.Level)
	times.add(cmd)
	f := cmd.Flags()
	f.StringVar(&o.After, "after", "now", "`POSITION` to start after: a watermark from an earlier run, a time, 1h for an hour ago, start or now")
	f.StringVar(&o.Part, "part", "", "tail only one `PART` of the streams, such as 2/8 for the second of eight")
	f.StringVar(&o.Type, "type", "", "only events of this type")
	return cmd
}

// follower prints events as they come.
type follower struct {
	out     *bufio.Writer
	loud    io.Writer
	lines   bool // NDJSON
	waiting int  // ranges that stand still, as was said last
}

func (f *follower) follow(ctx context.Context, c *client.Client, o client.TailOptions) error {
	after := ""
	defer func() {
		if after != "" {
			fmt.Fprintf(f.loud, "To resume from here: --after %s\n", after)
		}
	}()
	for x, err := range c.Tail(ctx, o) {
		switch {
		case err != nil && ctx.Err() != nil:
			return f.out.Flush()
		case err != nil:
			return errors.Join(err, f.out.Flush())
		case x.Mark == nil:
			err = f.print(x.Event)
		default:
			f.say(x.Mark.Waiting)
			if err = f.out.Flush(); err == nil { // else its events may come again
				after = x.Mark.After
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) print(ev client.Event) error {
	if f.lines {
		return writeEvent(f.out, ev)
	}
	kind := cmp.Or(ev.Type, "-")
	_, err := fmt.Fprintf(f.out, "%s  %s  %s  %s\n", fullTime(ev.Time), ev.Stream, kind, oneLine(ev.Data))
	return err
}

// fullTime writes a time with milliseconds, so that lines stand in columns.
func fullTime(short string) string {
	t, err := event.ParseTime(short)
	if err != nil {
		return short
	}
	return t.Format("2006-01-02T15:04:05.000Z07:00")
}

// say tells what stands still, when that changes.
func (f *follower) say(w *client.Standing) {
	ranges, nodes := 0, ""
	if w != nil {
		ranges, nodes = w.Ranges, strings.Join(w.Nodes, ", ")
	}
	if ranges == f.waiting {
		return
	}
	f.waiting = ranges
	switch {
	case ranges == 0:
		fmt.Fprintln(f.loud, "No range is delayed any more.")
	case nodes == "":
		fmt.Fprintf(f.loud, "Events are delayed in %s of 1024.\n", text.Count(ranges, "range", "ranges"))
	default:
		fmt.Fprintf(f.loud, "Events are delayed in %s of 1024, waiting for unreachable nodes: %s\n", text.Count(ranges, "range", "ranges"), nodes)
	}
}
