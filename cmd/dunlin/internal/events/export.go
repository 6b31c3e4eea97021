package events

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/event"
)

const (
	exportPageEvents = 5000
	// exportAhead is how many streams have their first page read while another is written.
	exportAhead = 8
)

func newEventExport() *cobra.Command {
	var nodes cli.HTTPFlag
	var o client.ReadOptions
	var prefix string
	var times timeflag.Range
	cmd := &cobra.Command{
		Use:   "export [STREAM|PREFIX*]",
		Short: "Write the events of a live cluster as NDJSON that event load takes",
		Long: `Write a stream, all streams with a prefix, or without an argument all streams, to
standard output: one event per line, with its stream and id, stream after stream.

The output has every event that was acknowledged at a quorum before the export began,
and the command ends even while clients keep appending. If a range cannot be read at
the level --r, the exit code is 1. Loading the output twice adds no duplicates.

An event with a TTL has the field "expires", and keeps its TTL when it is loaded.
Write timestamps are not exported: "dunlin backup create" keeps those.
"dunlin backup export" writes the same lines from a backup.`,
		Example: `  dunlin event export 'harbour/*' > harbour.ndjson
  dunlin event export --since 2026-01-01 | zstd > events.ndjson.zst
  dunlin event export --prefix harbour/ --node old | dunlin event load -f - --node new`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.Flags().Changed("prefix") {
				return errors.New("give a stream or --prefix, not both")
			}
			return cobra.MaximumNArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := times.Resolve(&o); err != nil {
				return err
			}
			return nodes.With(cmd, func(c *client.Client) error { return exportLive(cmd, c, args, prefix, o) })
		},
	}
	nodes.Add(cmd)
	cli.AddLevelFlag(cmd, "r", &o.Level)
	times.Add(cmd)
	cmd.Flags().StringVar(&prefix, "prefix", "", "export all streams whose names start with `PREFIX`; a trailing star is optional")
	return cmd
}

// exportLive writes the stream or streams of the argument, or without one those with the prefix.
func exportLive(cmd *cobra.Command, c *client.Client, args []string, prefix string, o client.ReadOptions) error {
	name, many := selectStreams(args, prefix, cmd.ErrOrStderr())
	e := &liveExport{client: c, options: o, out: bufio.NewWriterSize(cmd.OutOrStdout(), 256<<10)}
	var cutoff eventread.CutoffWarning
	defer cutoff.Print(cmd.ErrOrStderr())
	workers, ctx := errgroup.WithContext(cutoff.Watch(cmd.Context()))
	if many {
		askForPrefixCutoff(ctx, c, name, o)
	}
	streams := c.Streams(ctx, client.ListOptions{Prefix: name, Level: o.Level})
	if !many {
		streams = func(yield func(client.Stream, error) bool) { yield(client.Stream{Name: name}, nil) }
	}
	opened := make(chan *openedStream, exportAhead)
	workers.Go(func() error {
		defer close(opened)
		return e.openAll(ctx, workers, streams, opened)
	})
	workers.Go(func() error { return e.writeAll(ctx, opened) })
	if err := errors.Join(workers.Wait(), e.out.Flush()); err != nil {
		return fmt.Errorf("the output is incomplete: %w", err)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "Exported %s of %s.\n", text.Count(e.events, "event", "events"), text.Count(e.streams, "stream", "streams"))
	if e.events == 0 && !many {
		explainNoEvents(cmd.Context(), c, name, cmd.ErrOrStderr())
	}
	return nil
}

// liveExport writes stream after stream. Unlike a merge by time, that takes the same memory for
// any number of streams.
type liveExport struct {
	client  *client.Client
	options client.ReadOptions
	out     *bufio.Writer

	events, streams int // written
}

// openedStream is a stream whose first page is being read.
type openedStream struct {
	name  string
	ready chan struct{} // closed when first is set
	first client.Page
}

func (e *liveExport) openAll(ctx context.Context, workers *errgroup.Group, streams iter.Seq2[client.Stream, error], opened chan<- *openedStream) error {
	for listed, err := range streams {
		if err != nil {
			return fmt.Errorf("list the streams: %w", err)
		}
		s := &openedStream{name: listed.Name, ready: make(chan struct{})}
		select {
		case opened <- s:
		case <-ctx.Done():
			return ctx.Err()
		}
		workers.Go(func() (err error) {
			if s.first, err = e.client.Page(ctx, s.name, e.options, exportPageEvents, ""); err != nil {
				return fmt.Errorf("stream %q: %w", s.name, err)
			}
			close(s.ready)
			return nil
		})
	}
	return nil
}

func (e *liveExport) writeAll(ctx context.Context, opened <-chan *openedStream) error {
	for s := range opened {
		select {
		case <-s.ready:
		case <-ctx.Done():
			return ctx.Err()
		}
		before := e.events
		if err := e.writeStream(ctx, s.name, s.first); err != nil {
			return fmt.Errorf("stream %q: %w", s.name, err)
		}
		if e.events > before {
			e.streams++
		}
	}
	return nil
}

// writeStream writes a stream up to the event that is its last one now, so that it ends even if
// clients append faster than it reads.
func (e *liveExport) writeStream(ctx context.Context, name string, page client.Page) error {
	if err := e.writePage(name, page); err != nil || page.Next == nil {
		return err
	}
	last, found, err := e.lastID(ctx, name)
	if err != nil || !found {
		return err
	}
	for page.Next != nil {
		if page, err = e.client.Page(ctx, name, e.options, exportPageEvents, *page.Next); err != nil {
			return err
		}
		if err := e.writePage(name, page); err != nil {
			return err
		}
		if len(page.Events) == 0 {
			continue
		}
		reached, err := event.ParseID(page.Events[len(page.Events)-1].ID)
		if err != nil || reached.Compare(last) >= 0 {
			return err
		}
	}
	return nil
}

func (e *liveExport) lastID(ctx context.Context, stream string) (id event.ID, found bool, err error) {
	o := e.options
	o.Desc = true
	o.Limit = 1
	for ev, err := range e.client.Events(ctx, stream, o) {
		if err != nil {
			return id, false, err
		}
		id, err = event.ParseID(ev.ID)
		return id, true, err
	}
	return id, false, nil
}

func (e *liveExport) writePage(stream string, page client.Page) error {
	for _, ev := range page.Events {
		id, err := event.ParseID(ev.ID)
		if err != nil {
			return fmt.Errorf("an event's id %w", err)
		}
		var expires time.Time
		if ev.Expires != "" {
			if expires, err = time.Parse(time.RFC3339, ev.Expires); err != nil {
				return fmt.Errorf("an event's expiry: %w", err)
			}
		}
		if _, err := e.out.Write(event.AppendExpiringLine(e.out.AvailableBuffer(), []byte(stream), id, expires, []byte(ev.Type), ev.Data)); err != nil {
			return err
		}
	}
	e.events += len(page.Events)
	return nil
}
