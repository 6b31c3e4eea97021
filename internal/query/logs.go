package query

import (
	"cmp"
	"context"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// The limits of a page.
const (
	MaxPageEvents = 5000
	MaxPageBytes  = 16 << 20
)

// DefaultTimeout ends a request that names no timeout.
const DefaultTimeout = 30 * time.Second

// widthMax keeps arithmetic on a Position's Width from overflowing.
const widthMax = 365 * 24 * time.Hour

// LogsRequest asks for a page of matching events, ordered by id and then by stream.
type LogsRequest struct {
	Options
	Program  *logql.Program // of a log query
	From, To int64          // event times [From, To), in Unix nanoseconds
	Backward bool           // the newest first
	Limit    int            // 1 to MaxPageEvents
	MaxBytes int            // 0: MaxPageBytes
	After    *Position      // the Next of the previous page; nil: the first page
	Entries  bool           // Event.Entry is wanted
	Expiries bool           // Event.Expiry is wanted
	Timeout  time.Duration  // how long the caller waits for the page; 0: DefaultTimeout
}

func (q *LogsRequest) limit() int { return min(max(q.Limit, 1), MaxPageEvents) }

func (q *LogsRequest) timeout() time.Duration { return cmp.Or(q.Timeout, DefaultTimeout) }

func (q *LogsRequest) maxBytes() int { return cmp.Or(q.MaxBytes, MaxPageBytes) }

// Position is where a page has ended.
type Position struct {
	ID     event.ID
	Stream string
	// Width is the time that the page has covered, or within one instant its ids (widthOf). It only
	// makes the next page cheaper, so any value is valid.
	Width time.Duration
	// Read names the read to which the page belongs, so that the next page may come from its batch; 0: none.
	// That page may then lack what was written after the read's first page.
	Read uint64
}

// Event is a match.
type Event struct {
	ID                 event.ID
	Stream, Type, Data []byte
	Expiry             int64 // the Unix second at which the event's TTL ends, or 0
	Entry              logql.Entry
	Failure            string // the label __error__, also without an entry
}

// Page is the result of a LogsRequest. With a Next, it has fewer events than the limit only if
// MaxBytes has ended it.
type Page struct {
	Events []Event
	Next   *Position // nil: no further event matches
}

// Logs returns a page of a log query.
func (e *Engine) Logs(ctx context.Context, q *LogsRequest) (page *Page, err error) {
	q.Progress.begin()
	var matches []round.Event
	var more bool
	if q.After != nil && e.ReadAhead != nil {
		read := e.ReadAhead.take(q)
		defer func() { e.ReadAhead.finish(read, page) }()
		matches, more, err = e.laterPage(ctx, q, read)
		q.dropUnwantedExpiries(matches)
	} else {
		matches, more, err = e.scanPage(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	return q.page(ctx, matches, more)
}

func (q *LogsRequest) dropUnwantedExpiries(matches []round.Event) {
	if q.Expiries {
		return
	}
	for i := range matches {
		matches[i].Expiry = 0
	}
}

// scanPage returns the matches of a page, and whether more follow.
func (e *Engine) scanPage(ctx context.Context, q *LogsRequest) (matches []round.Event, more bool, err error) {
	best := newBest(q)
	s, err := e.planLogs(ctx, q, best)
	if err != nil {
		return nil, false, err
	}
	if q.Backward && q.After == nil {
		err = s.runNewestFirst(ctx, q.span(), best)
	} else {
		err = s.runEach(ctx, q.spans())
	}
	return best.events, best.excluded != nil, err
}

func (e *Engine) planLogs(ctx context.Context, q *LogsRequest, into sink) (*scan, error) {
	options := q.Options
	if q.limit() == MaxPageEvents && q.Program.Chooser() == logql.Every {
		options.whole = q
	}
	s, err := e.plan(ctx, q.Program, options, into)
	if err != nil {
		return nil, err
	}
	s.request.Backward, s.request.Expiries = q.Backward, q.Expiries
	return s, nil
}

// runNewestFirst scans a span in slices; see newest.go. A full page narrows the older slices to nothing.
func (s *scan) runNewestFirst(ctx context.Context, all round.Span, page *best) error {
	slicer, before := newSlicer(all, time.Now()), s.Progress.Examined()
	// A query without words matches about every event, and each match may cost a pack's decompression.
	staged := s.request.Program.WordSet() == nil && len(s.request.Streams.Prefixes) > 0 && !s.far
	for ; ; staged = false {
		slice, share, more := slicer.next(yield{examined: s.Progress.Examined() - before, matches: len(page.events), limit: page.limit})
		if err := s.runLanes(ctx, slice, share, staged); err != nil || !more {
			return err
		}
	}
}

func (s *scan) runEach(ctx context.Context, spans []round.Span) error {
	for _, span := range spans {
		if err := s.run(ctx, span, 1/float64(len(spans))); err != nil {
			return err
		}
	}
	return nil
}

// spans returns the times to scan, in order. A page probably covers about as much time as the
// previous page, and then the second span is never read.
func (q *LogsRequest) spans() []round.Span {
	if q.After == nil {
		return []round.Span{q.span()}
	}
	return q.spansOf(q.After.Width)
}

// spansOf divides the times to scan a little beyond a width from the previous page.
func (q *LogsRequest) spansOf(width time.Duration) []round.Span {
	all := q.span()
	if width <= 0 {
		return []round.Span{all}
	}
	older, newer := q.cutAtReach(all, width)
	if q.Backward {
		return []round.Span{newer, older}
	}
	return []round.Span{older, newer}
}

func (q *LogsRequest) cutAtReach(all round.Span, width time.Duration) (older, newer round.Span) {
	if width <= rankWidthMax {
		return cutAfter(all, rankReach(q.After.ID, width, q.Backward))
	}
	reach := min(width, widthMax) * 3 / 2
	if q.Backward {
		reach = -reach
	}
	return all.Cut(q.After.ID.Time().Add(reach))
}

func (q *LogsRequest) page(ctx context.Context, matches []round.Event, more bool) (*Page, error) {
	events := make([]Event, len(matches))
	for i, m := range matches {
		events[i] = Event{ID: m.ID, Stream: m.Stream, Type: m.Type, Data: m.Data, Expiry: m.Expiry}
	}
	p := &Page{Events: events}
	if q.Entries {
		n, err := q.addEntries(ctx, events)
		if err != nil {
			return nil, err
		}
		p.Events = events[:n]
	} else {
		q.addFailures(events)
	}
	if n := len(p.Events); more || n < len(events) {
		first, last := &events[0], &events[n-1]
		p.Next = &Position{ID: last.ID, Stream: string(last.Stream), Width: widthOf(first.ID, last.ID)}
	}
	return p, nil
}

// addFailures runs the pipeline again, because replicas return the matches without their labels.
func (q *LogsRequest) addFailures(events []Event) {
	runner := q.Program.NewRunner()
	for i := range events {
		ev := &events[i]
		runner.Identify(ev.ID)
		ev.Failure = runner.Failure(ev.Stream, ev.Type, ev.Data)
	}
}

// addEntries returns how many events have got an entry. Labels can be far larger than their event.
func (q *LogsRequest) addEntries(ctx context.Context, events []Event) (n int, err error) {
	runner := q.Program.NewRunner()
	memory := reservation{hold: q.Hold}
	for size := 0; n < len(events) && size < q.maxBytes(); n++ {
		ev := &events[n]
		runner.Identify(ev.ID)
		ev.Entry, _ = runner.Entry(ev.Stream, ev.Type, ev.Data)
		ev.Failure = ev.Entry.Parsed.Get(logql.ErrorLabel)
		size += ev.Entry.Bytes()
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if err := memory.growTo(size); err != nil {
			return 0, err
		}
	}
	return n, nil
}
