package eventscan

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// lineRunes is the length of an example.
const lineRunes = 300

// query is the target of a log query.
type query struct {
	program *logql.Program
	runner  *logql.Runner
	times   round.LogTimes
}

func (q *query) request(shape *record.Shape) (*storage.SearchRequest, error) {
	r, err := requestFor(shape, q.times.Span(q.program))
	if r != nil {
		streams := round.Select(q.program, nil)
		r.Ranges = streams.Ranges()
		r.Partitions, _ = q.program.Streams()
		r.WordSet = q.program.WordSet()
	}
	return r, err
}

func (q *query) allStreams() bool { return q.program.AllStreams() }

func (q *query) wants(stream []byte) bool { return q.program.MatchesStream(stream) }

func (q *query) match(m *Match, stream []byte, c content, withLine bool) bool {
	if !q.matches(stream, m.ID, c) {
		return false
	}
	m.Failure = q.failure(stream, c)
	if withLine {
		entry, _ := q.runner.Entry(stream, c.typ, c.data)
		m.Line = fmt.Sprintf("%.*s", lineRunes, entry.Line)
	}
	return true
}

func (q *query) matches(stream []byte, id event.ID, c content) bool {
	q.runner.Identify(id)
	return q.times.Has(stream, id) && q.runner.Matches(stream, c.typ, c.data)
}

// failure is Match.Failure.
func (q *query) failure(stream []byte, c content) string {
	if doubt := q.runner.Doubt(stream, c.typ, c.data); doubt != "" {
		return doubt
	}
	return q.runner.Failure(stream, c.typ, c.data)
}

// period is the target of NewPeriod and NewStreams.
type period struct {
	from, to time.Time
	streams  []string // sorted; nil: all
	isMatch  func(*Match) bool
}

func (p period) request(shape *record.Shape) (*storage.SearchRequest, error) {
	// The ids of pushed lines begin earlier, and those of other events end later.
	ids := round.LinesBetween(p.from.UnixNano(), p.to.UnixNano())
	ids.Last = round.Between(p.from.UnixNano(), p.to.UnixNano()).Last
	r, err := requestFor(shape, ids)
	if r != nil {
		r.Partitions = p.streams
	}
	return r, err
}

func (p period) allStreams() bool { return p.streams == nil }

func (p period) wants(stream []byte) bool {
	return p.streams == nil || slices.Contains(p.streams, string(stream))
}

func (p period) match(m *Match, _ []byte, _ content, _ bool) bool { return p.isMatch(m) }

// requestFor returns a request for some ids in all streams, or nil if there are no such ids.
func requestFor(shape *record.Shape, ids round.Span) (*storage.SearchRequest, error) {
	span, err := ids.Suffixes(shape)
	if err != nil || ids.Empty() {
		return nil, err
	}
	return &storage.SearchRequest{Shape: shape, Ranges: token.AllRanges(), Span: span}, nil
}
