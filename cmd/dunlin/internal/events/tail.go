package events

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/batchsink"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/events/cursorfile"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/queryprint"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/literal"
)

const tailHelp = `Print the events of one stream, of all streams with a prefix, or of all streams, in
ingest order. Ctrl-C stops it and prints a watermark. Pass that to --after to resume
without missing an event. To share the work, use a consumer group: dunlin group.

With --cursor-file, the same command line resumes after a crash: the file, once it
exists, overrides --after. Some events come again. The file records the streams, --type
and --part, and a tail of other events refuses it. The position is saved once the output
file is synced. A pipe or socket acknowledges nothing, and needs --at-most-once.

A backlog comes one stream after another. With --order time it comes in the order of ids,
across streams. A watermark keeps its tail's order, unless --order is given.

A trailing star always means a prefix, which also covers a stream of that very name.`

func newEventTail() *cobra.Command {
	var nodes cli.HTTPFlag
	var output cli.OutputFlag
	var o client.TailOptions
	var times timeflag.Flags
	var cursor cursorFlags
	cmd := &cobra.Command{
		Use:   "tail [STREAM|PREFIX*]",
		Short: "Print events as they are written",
		Long:  tailHelp,
		Example: `  dunlin event tail harbour/tugs
  dunlin event tail 'harbour/*' --after 2026-03-14T06:00:00Z
  dunlin event tail --after start --part 2/8 --cursor-file part2.cursor -o ndjson >> part2.ndjson`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				prefix, many := strings.CutSuffix(args[0], "*")
				if many {
					o.Prefix = prefix
				} else if o.Stream = args[0]; o.Stream == "" {
					return cli.Usage(errors.New("the stream's name is empty: leave it out to tail all streams"))
				}
			}
			if o.Stream != "" && o.Part != "" {
				return cli.Usage(errors.New("--part divides streams among consumers, so it cannot be used with a single stream"))
			}
			if err := times.ResolveStart(cmd, "after", &o.After); err != nil {
				return err
			}
			f := &follower{out: eventread.NewWriter(cmd.OutOrStdout()), loud: cmd.ErrOrStderr(), lines: output.Value == "ndjson"}
			if err := cursor.open(cmd, f, &o); err != nil {
				return err
			}
			return nodes.With(cmd, func(c *client.Client) error { return f.follow(cmd.Context(), c, o) })
		},
	}
	nodes.Add(cmd)
	output.Add(cmd, "text", "ndjson")
	cli.AddLevelFlag(cmd, "r", &o.Level)
	o.Level = eventread.TailLevel
	cmd.Flags().Lookup("r").DefValue = o.Level
	times.Add(cmd)
	cursor.add(cmd)
	f := cmd.Flags()
	f.StringVar(&o.After, "after", "now", "`POSITION` to start after: a watermark from an earlier run, a time, 1h for an hour ago, start or now")
	timeflag.AddAlias(cmd, &o.After, "after", "since", "start `POSITION`")
	f.StringVar(&o.Part, "part", "", "tail only one `PART` of the streams, such as 2/8 for the second of eight")
	f.StringVar(&o.Order, "order", "", "`ORDER` of a backlog: ingest, which is the default, or time")
	f.StringVar(&o.Type, "type", "", "only events of this type")
	return cmd
}

// cursorFlags are --cursor-file and its options.
type cursorFlags struct {
	path       string
	idle       time.Duration
	atMostOnce eventread.AtMostOnceFlag
}

func (c *cursorFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.path, "cursor-file", "", "keep the position in `FILE`, and resume from there")
	f.DurationVar(&c.idle, "cursor-idle", 3*time.Second, "with --at-most-once: time after which the last events that were read from the pipe count as processed; 0: never")
	c.atMostOnce.Add(cmd)
}

// open gives the follower its cursor file, if any, and has the tail start there.
func (c *cursorFlags) open(cmd *cobra.Command, f *follower, o *client.TailOptions) (err error) {
	switch {
	case c.path == "" && cmd.Flags().Changed("cursor-file"):
		return cli.Usage(errors.New("--cursor-file needs the name of a file"))
	case c.path == "" && slices.ContainsFunc([]string{"cursor-idle", "at-most-once"}, cmd.Flags().Changed):
		return cli.Usage(errors.New("--at-most-once and --cursor-idle apply only with --cursor-file: add it, or omit them"))
	case c.path == "":
		return nil
	case c.idle < 0:
		return cli.Usage(errors.New("--cursor-idle is negative"))
	}
	if err := literal.CheckPath(c.path); err != nil {
		return cli.Usage(fmt.Errorf("--cursor-file %w", err))
	}
	if err := c.atMostOnce.CheckOutput(cmd, "dunlin event tail ... --cursor-file CURSOR >> FILE", "dunlin group consume NAME -- PROGRAM"); err != nil {
		return err
	}
	if f.cursor, err = cursorfile.Open(c.path, selectionOf(o), cmd.OutOrStdout(), c.idle); err != nil {
		return fmt.Errorf("--cursor-file: %w", err)
	}
	f.start = o.After
	if o.After == "now" || o.After == "" {
		// A node normally resolves "now" in a watermark before the first event. If an event comes
		// first, only this machine's clock is known, and it may be ahead.
		f.start = time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
	}
	if saved := f.cursor.Saved(); saved != "" {
		o.After = saved
		fmt.Fprintf(f.loud, "Resuming after %.200s, from %s.\n", saved, text.Plain(c.path))
	}
	return batchsink.EndLine(cmd.OutOrStdout())
}

// selectionOf describes which events a tail selects, for its cursor file.
func selectionOf(o *client.TailOptions) string {
	selection := fmt.Sprintf("prefix %q", o.Prefix)
	if o.Stream != "" {
		selection = fmt.Sprintf("stream %q", o.Stream)
	}
	if o.Type != "" {
		selection += fmt.Sprintf(", type %q", o.Type)
	}
	if o.Part != "" {
		selection += fmt.Sprintf(", part %q", o.Part)
	}
	return selection
}

// follower prints events as they come.
type follower struct {
	out     *bufio.Writer
	loud    io.Writer
	lines   bool // NDJSON
	notices eventread.TailNotices
	cursor  *cursorfile.Keeper // nil: there is no cursor file
	start   string             // a position that is no later than where the tail has begun
}

func (f *follower) follow(ctx context.Context, c *client.Client, o client.TailOptions) error {
	after := ""
	defer func() {
		if after != "" && f.cursor == nil { // a file's cursor is safer: it waits for the consumer
			fmt.Fprintf(f.loud, "To resume from here: --after %s\n", after)
		}
	}()
	explained := o.Stream == ""
	var cutoff eventread.CutoffWarning
	for x, err := range c.Tail(cutoff.Watch(ctx), o) {
		cutoff.Print(f.loud)
		switch {
		case ctx.Err() != nil:
			return f.out.Flush()
		case err != nil:
			return errors.Join(err, f.out.Flush())
		case x.Mark == nil:
			explained = true
			err = f.print(x.Event)
		default:
			if err = f.mark(ctx, x.Mark); err == nil { // else its events may come again
				after = x.Mark.After
			}
		}
		if err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
		if !explained {
			explained = true
			explainEmptyTail(ctx, c, o.Stream, f.loud)
		}
	}
	return nil
}

func (f *follower) mark(ctx context.Context, m *client.Mark) error {
	f.notices.Print(f.loud, m)
	if err := f.out.Flush(); err != nil || f.cursor == nil {
		return err
	}
	return f.cursor.Mark(ctx, m.After)
}

func (f *follower) print(ev client.Event) error {
	if f.cursor != nil {
		if err := f.cursor.Printing(f.start); err != nil {
			return err
		}
	}
	if f.lines {
		return eventread.WriteEvent(f.out, ev)
	}
	kind := cmp.Or(ev.Type, "-")
	stream, data := queryprint.Stream(ev.Stream), queryprint.Data(ev, string(eventread.OneLine(ev.Data)))
	_, err := fmt.Fprintf(f.out, "%s  %s  %s  %s\n", fullTime(ev.Time), text.Plain(stream), text.Plain(kind), text.Plain(data))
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
