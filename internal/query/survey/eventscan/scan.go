// Package eventscan finds the events of an erasure in one node's store: the matches of a query (ADR 91),
// and the dead letters and refused records that are copies of erased events.
//
// A query asks what the cluster shows. A scan asks what this node stores, so it also finds events that
// other replicas lack or have deleted, events that have expired, and versions that no read returns.
//
// The query is a secret. No error of this package quotes it.
package eventscan

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Searcher is this node's rows: *replica.Eraser.
type Searcher interface {
	SearchStored(context.Context, *storage.SearchRequest, storage.SearchVisitor) (end []byte, pause time.Duration, err error)
}

// Match is a stored event that no tombstone of this node hides.
type Match struct {
	Stream string
	ID     event.ID
	Table  uint32
	Range  token.RangeID
	Window uint32

	Restricted bool // the row has restricted versions

	Written int64  // the write's timestamp
	Failure string // a result of logql.Runner.Doubt, or else the label __error__
	Line    string // the beginning, and only of a scanner's first matches
	Copy    *Copy  // only from a scanner of NewCopies
}

// Part is the result of a scan of some keys.
type Part struct {
	Matches []Match
	// Obsolete are the sorted keys of rows with an overwritten or deleted version that may match.
	Obsolete [][]byte
	End      []byte        // where the next part begins; nil: the table is done
	Pause    time.Duration // before the next part, to stay within the queries' share of the CPU
}

// Scanner scans for one goroutine.
type Scanner struct {
	// Examples is how many further matches get a Line.
	Examples int
	// FindObsolete has Part.Obsolete filled.
	FindObsolete bool
	// Horizon is up to which Unix second the node has every write. Restricted versions that have had no
	// effect until then are obsolete.
	Horizon int64

	store  Searcher
	target target
}

// target is what a scanner looks for.
type target interface {
	// request returns nil if no row can match.
	request(*record.Shape) (*storage.SearchRequest, error)
	allStreams() bool
	wants(stream []byte) bool
	// match reports whether an event is a match, and completes m, which has the event's id.
	match(m *Match, stream []byte, c content, withLine bool) bool
}

var errProgram = errors.New("the query is no valid log query")

// New returns a scanner for an encoded program and the times [from, to). It is of no use once ctx has ended.
func New(ctx context.Context, store Searcher, encoded string, from, to time.Time) (*Scanner, error) {
	q, err := newQuery(ctx, encoded, from, to)
	if err != nil {
		return nil, err
	}
	return &Scanner{store: store, target: q}, nil
}

func newQuery(ctx context.Context, encoded string, from, to time.Time) (*query, error) {
	program, err := logql.Compile(encoded)
	if err != nil || program.IsMetric() {
		return nil, errProgram
	}
	program.PrepareErasure()
	program.InterruptOn(ctx.Done())
	return &query{program: program, runner: program.NewRunner(), times: round.LogTimes{From: from.UnixNano(), To: to.UnixNano()}}, nil
}

// NewPeriod returns a scanner that reads all events of the times [from, to). So it finds the old versions of
// an erasure without knowing the query. Its matches are the events that isMatch chooses by where they lie.
func NewPeriod(store Searcher, from, to time.Time, isMatch func(*Match) bool) *Scanner {
	return &Scanner{store: store, target: period{from: from, to: to, isMatch: isMatch}}
}

// NewStreams returns a scanner that reads all events of some streams for their old versions, and has no matches.
func NewStreams(store Searcher, streams []string) *Scanner {
	none := func(*Match) bool { return false }
	return &Scanner{store: store, target: period{from: event.MinTime, to: event.MaxTime, streams: streams, isMatch: none}}
}

// Scan reads a table of events from a key on, for some milliseconds. It ignores the retention cutoff.
// ctx must be that of New.
func (s *Scanner) Scan(ctx context.Context, t *schema.TableView, from []byte) (Part, error) {
	q, err := s.target.request(&t.Shape)
	if q == nil || err != nil {
		return Part{}, err
	}
	q.From = from
	v := &visitor{Scanner: s, shape: &t.Shape}
	if s.FindObsolete {
		q.OnFragment = v.fragment
	}
	if v.part.End, v.part.Pause, err = s.store.SearchStored(ctx, q, v); err != nil {
		return Part{}, err
	}
	slices.SortFunc(v.part.Obsolete, bytes.Compare)
	v.part.Obsolete = slices.CompactFunc(v.part.Obsolete, bytes.Equal)
	return v.part, ctx.Err() // an interrupted program has no valid result
}
