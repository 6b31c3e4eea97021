package events

import (
	"container/heap"
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/event"
)

// mergeBuffer is about how many events a merge of streams holds at once.
const mergeBuffer = 10_000

// selectStreams returns the stream or, with many, the prefix that a command's argument names.
// Without an argument, the value of --prefix counts.
//
// A trailing star always means a prefix, whatever is stored. Otherwise one append to a stream
// named orders/* would hide all other streams from every later read and export.
func selectStreams(args []string, flag string, loud io.Writer) (name string, many bool) {
	pattern := flag
	if len(args) > 0 {
		pattern = args[0]
	}
	eventread.WarnOfRegexp(pattern, loud)
	name, starred := strings.CutSuffix(pattern, "*")
	return name, starred || len(args) == 0
}

// eventsWithPrefix reads all streams whose names start with a prefix, merged in id order.
func eventsWithPrefix(ctx context.Context, c *client.Client, prefix string, o client.ReadOptions) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		m := &merge{client: c, options: o}
		err := m.open(ctx, prefix)
		for n := 1; err == nil && m.Len() > 0; n++ {
			first := m.streams[0]
			ev := first.events[0]
			ev.Stream = first.name
			if !yield(ev, nil) || n == o.Limit {
				return
			}
			heap.Pop(m)
			first.events = first.events[1:]
			err = m.enqueue(ctx, first)
		}
		if err != nil {
			yield(client.Event{}, err)
		}
	}
}

// merge is a heap of streams, by the id of their next event.
type merge struct {
	client   *client.Client
	options  client.ReadOptions
	pageSize int
	streams  []*pagedStream
}

// pagedStream is a stream that is being read.
type pagedStream struct {
	name   string
	events []client.Event // the rest of the current page
	id     event.ID       // of events[0]
	cursor *string        // of the next page; nil: there is none
}

// open reads the first page of every stream.
func (m *merge) open(ctx context.Context, prefix string) error {
	var names []string
	for s, err := range m.client.Streams(ctx, client.ListOptions{Prefix: prefix}) {
		if err != nil {
			return err
		}
		names = append(names, s.Name)
	}
	m.pageSize = min(1+mergeBuffer/max(len(names), 1), 1000)
	if m.options.Limit > 0 {
		m.pageSize = min(m.pageSize, m.options.Limit)
	}
	for _, name := range names {
		if err := m.enqueue(ctx, &pagedStream{name: name, cursor: new("")}); err != nil {
			return err
		}
	}
	return nil
}

// enqueue puts a stream on the heap, unless it has no more events.
func (m *merge) enqueue(ctx context.Context, s *pagedStream) (err error) {
	for len(s.events) == 0 {
		if s.cursor == nil {
			return nil
		}
		page, err := m.client.Page(ctx, s.name, m.options, m.pageSize, *s.cursor)
		if err != nil {
			return fmt.Errorf("stream %q: %w", s.name, err)
		}
		s.events, s.cursor = page.Events, page.Next
	}
	if s.id, err = event.ParseID(s.events[0].ID); err != nil {
		return fmt.Errorf("stream %q: an event's id %w", s.name, err)
	}
	heap.Push(m, s)
	return nil
}

// Len, Less, Swap, Push and Pop make merge a heap.Interface.
func (m *merge) Len() int      { return len(m.streams) }
func (m *merge) Swap(i, j int) { m.streams[i], m.streams[j] = m.streams[j], m.streams[i] }
func (m *merge) Push(s any)    { m.streams = append(m.streams, s.(*pagedStream)) }

func (m *merge) Pop() any {
	last := m.streams[len(m.streams)-1]
	m.streams = m.streams[:len(m.streams)-1]
	return last
}

func (m *merge) Less(i, j int) bool {
	a, b := m.streams[i], m.streams[j]
	order := a.id.Compare(b.id)
	if order == 0 {
		order = strings.Compare(a.name, b.name)
	}
	return order < 0 != m.options.Desc
}

// cutoffProbeTimeout is the longest that a busy or damaged cluster delays a read for the sake of its warning.
const cutoffProbeTimeout = 3 * time.Second

// askForPrefixCutoff gets the warning for a command that lists a prefix and reads each stream. Those
// reads would miss the streams of which nothing is left. The query covers only one instant.
// It is optional, so an error is ignored.
func askForPrefixCutoff(ctx context.Context, c *client.Client, prefix string, o client.ReadOptions) {
	ranges, ok := queryRanges(client.ReadOptions{From: o.From, To: o.To, After: o.After})
	hasStart := o.From != "" || o.After != ""
	if !ok || (!hasStart && o.To == "") || !utf8.ValidString(prefix) {
		return
	}
	instant := ranges[0].from
	if !hasStart { // such a read needs a warning only if it ends before a cutoff
		instant = ranges[0].to.Add(-time.Nanosecond)
	}
	ctx, cancel := context.WithTimeout(ctx, cutoffProbeTimeout)
	defer cancel()
	probe := client.QueryOptions{From: instant, To: instant.Add(time.Nanosecond), Limit: 1, Level: "one"}
	for range c.Query(ctx, eventFilter{}.logql(prefixMatcher(prefix)), probe) {
		return
	}
}
