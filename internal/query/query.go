package query

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// ErrTooMany is the error of a query that has exceeded Options.MaxExamined.
var ErrTooMany = errors.New("the query has examined too many events")

// Coordinator is the part of *coordinator.Coordinator that queries use.
type Coordinator interface {
	recheck.Source
	List(context.Context, *coordinator.ListRequest) (*coordinator.ListResult, error)
	QueryRound(context.Context, *schema.TableView, quorum.Level, *round.Request) (*round.Result, error)
	QueryMarks(context.Context, *schema.TableView, quorum.Level, round.Scope) (*round.Marks, error)
}

// Engine runs queries. It is safe for concurrent use.
//
// Its errors are those of logql.Query.Evaluate and coordinator.Read, the error of
// Options.Hold, and the error of a context that has ended.
type Engine struct {
	Coordinator Coordinator
	View        func() *schema.View
	Panics      *panics.Guard // nil: panics are not recovered
	// Permits is how many calls of queries a replica runs at once; 0 is 1. It is this node's number,
	// since the members of a cluster are usually alike, and a wrong guess costs only time.
	Permits int
	// MemoryBudget is the node's, in bytes. It limits the rounds that a query has in flight.
	MemoryBudget int64
	// MaxSeries limits the result of a metric; 0 is DefaultMaxSeries.
	MaxSeries int
	// ReadAhead makes long log queries cheap. nil: each page is scanned for.
	ReadAhead *ReadAhead
	// WindowBytes estimates what this node stores of each window of a table. nil: that is unknown.
	WindowBytes func(table uint32) (map[uint32]uint64, error)
}

// Streams is a set of streams: those with one of the names, or with one of the prefixes.
type Streams = round.Streams

// Options are common to log and metric queries.
type Options struct {
	Table *schema.TableView // dunlin.events
	Level quorum.Level
	// Readable are the streams that the user may read, in any order; nil: all.
	Readable *Streams
	// Hold, if set, is asked for further bytes as the result grows. Calls are never concurrent. An error ends the query.
	Hold func(bytes int) error
	// Progress, if set, is updated after each round.
	Progress *Progress
	// MaxExamined, unless it is 0, ends the query with ErrTooMany once Progress.Examined exceeds it.
	MaxExamined int64
	// NotBefore makes a metric leave out earlier events. It is in Unix nanoseconds, which no range can spell.
	NotBefore int64

	whole *LogsRequest // is set if the caller is likely to read all events of the selected streams
}

// Progress says how far a query has come. Any goroutine may read it.
type Progress struct {
	examined atomic.Int64
	done     atomic.Int64 // in units of 1/progressScale

	textLines atomic.Int64
	matched   atomic.Uint64 // a bit for each program of a metric
}

const progressScale = 1 << 40

// Examined returns how many events the query has examined. It counts no event that the user may not read.
func (p *Progress) Examined() int64 { return p.examined.Load() }

// TextLines returns the greatest logql.Cells.TextLines of a finished metric. A sum would count a line
// twice if two selectors have it.
func (p *Progress) TextLines() int64 { return p.textLines.Load() }

// Matched reports whether an event has passed a program of a finished metric, by the index in
// logql.Query.Programs. The result cannot tell that: "or vector(0)" has a series without any event.
func (p *Progress) Matched(program int) bool { return p.matched.Load()&(1<<program) != 0 }

// Done estimates the finished fraction of a running query. It stays below what rounds to 100 %, since work
// follows the scan. If several queries share the Progress, it is that of the current one.
func (p *Progress) Done() float64 { return min(p.scanned(), 0.99) }

func (p *Progress) scanned() float64 { return float64(p.done.Load()) / progressScale }

// begin is for the start of a query. p may be nil.
func (p *Progress) begin() {
	if p != nil {
		p.done.Store(0)
	}
}
