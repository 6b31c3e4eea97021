package tail

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// Query makes a tail deliver only the matches of a log query. Unlike a search, which replicas
// filter, the tail's node receives every event and runs the pipeline itself.
type Query struct {
	Search   *loki.Request  // of a log query, whose program nothing else runs
	Readable *query.Streams // nil: all
	// Party is whose turns the pipeline takes: a user, or an address.
	Party string
	// Spent is told what each turn has cost.
	Spent func(examined int64, elapsed time.Duration)
	// Sink, if set, takes the place of the response. It gets no watermarks.
	Sink Sink
}

// Sink receives the matches of a tail that has a protocol of its own.
type Sink interface {
	// Add takes matches with their entries. It must not keep their Type and Data.
	Add(matches []query.Event) error
	// Tick is called a few times a second, and when the tail ends without an error.
	Tick() error
}

const (
	// queryReadersMax is how many of a node's readers may have a query.
	queryReadersMax = 32
	// A turn ends after the event that reaches one of these limits.
	turnTime  = 20 * time.Millisecond
	turnBytes = 64 << 10
	// turnTimeMax ends a tail whose pipeline would keep all others waiting for one event.
	turnTimeMax = 10 * time.Second
	// turnCostMax limits the rest after a turn, which nothing can interrupt.
	turnCostMax = time.Second
)

var errTooSlow = problem.BadInput("query",
	fmt.Sprintf("has taken more than %s for one event: use simpler regular expressions, or put a line filter before them", turnTimeMax))

// matcher runs the query of one reader.
type matcher struct {
	*Query
	t       *Tailer
	streams round.Streams // that are readable, and that the selector may match
	entries bool          // the client needs the entries of matches

	ctx        context.Context // its end interrupts the pipeline
	cancel     context.CancelCauseFunc
	ignoreStop func() bool

	lastStream  string
	lastVerdict bool
}

// newMatcher must be followed by close.
func (t *Tailer) newMatcher(ctx context.Context, q *Query) *matcher {
	program := q.Search.Programs[0]
	m := &matcher{Query: q, t: t, streams: round.Select(program, q.Readable)}
	m.entries = q.Sink != nil || program.HasLineFormat() || q.Search.Parsed
	m.ctx, m.cancel = context.WithCancelCause(ctx)
	m.ignoreStop = context.AfterFunc(t.stopping, func() { m.cancel(nil) })
	program.InterruptOn(m.ctx.Done())
	return m
}

func (m *matcher) close() {
	m.ignoreStop()
	m.cancel(nil)
}

// mayMatch is cheap, and needs no turn. The events of a stream often come together.
func (m *matcher) mayMatch(stream string) bool {
	if stream != m.lastStream {
		m.lastStream, m.lastVerdict = stream, m.streams.Has([]byte(stream))
	}
	return m.lastVerdict
}

// narrowed returns a request that reads little more than the query's streams from the replicas.
func (m *matcher) narrowed(q Request) *Request {
	names, prefixes := m.streams.Names, m.streams.Prefixes
	if len(names) == 1 && len(prefixes) == 0 && q.Part.Of == 0 {
		q.Stream = []byte(names[0])
		return &q
	}
	q.Prefix = m.streams.CommonPrefix()
	return &q
}

// turn is what a matcher has done at a time.
type turn struct {
	examined int // the first so many of the lines
	matches  []query.Event
	lines    []int // of the matches
	bytes    int   // of the matches
}

// next runs the query on the first few of some lines, up to so many matches; 0: no limit. All
// tails share a quarter of the cores, by parties. If the wait is long, the turn examines nothing.
func (m *matcher) next(b *batch, lines []int, most int) (done turn, err error) {
	waitErr := m.t.turns.Do(m.ctx, m.Party, func() time.Duration {
		began := time.Now()
		defer time.AfterFunc(turnTimeMax, func() { m.cancel(errTooSlow) }).Stop()
		// A panic that left this function would keep the turn for good.
		err = m.t.env.Panics.Run(panics.Tail, func() { done = m.run(b, lines, most, began) })
		elapsed := time.Since(began)
		m.Spent(int64(done.examined), elapsed)
		return min(elapsed, turnCostMax)
	})
	switch {
	case m.ctx.Err() != nil: // an interrupted program has no valid result
		return turn{}, context.Cause(m.ctx)
	case errors.As(waitErr, new(*bounds.FullError)):
		return turn{}, nil
	}
	return done, errors.Join(waitErr, err)
}

func (m *matcher) run(b *batch, lines []int, most int, began time.Time) (done turn) {
	// A runner keeps the buffers of its largest event, which no budget counts. It lasts only for the turn.
	runner := m.Search.Programs[0].NewRunner()
	for _, i := range lines {
		done.examined++
		if e := b.event(i); m.matches(runner, &e) {
			done.matches = append(done.matches, e)
			done.lines = append(done.lines, i)
			done.bytes += len(b.line(i)) + e.Entry.Bytes()
		}
		isFull := done.bytes >= turnBytes || most > 0 && len(done.matches) == most
		if isFull || time.Since(began) >= turnTime {
			break
		}
	}
	return done
}

// matches completes an event that matches.
func (m *matcher) matches(runner *logql.Runner, e *query.Event) bool {
	runner.Identify(e.ID)
	if !runner.Matches(e.Stream, e.Type, e.Data) {
		return false
	}
	if !m.entries {
		e.Failure = runner.Failure(e.Stream, e.Type, e.Data)
		return true
	}
	e.Entry, _ = runner.Entry(e.Stream, e.Type, e.Data)
	e.Failure = e.Entry.Parsed.Get(logql.ErrorLabel)
	return true
}
