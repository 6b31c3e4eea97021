package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

const (
	examplesMax = 5
	lineRunes   = 300
	// beforeAnyExpiry lets events with a TTL count: their bytes are still in the files.
	beforeAnyExpiry = 0
)

// ErrTooManyMatches ends an erasure that exceeds its limit.
var ErrTooManyMatches = errors.New("the query matches more events than the limit")

// DoubtError ends an erasure at a match that is probably not meant.
type DoubtError struct {
	// Failure is a result of logql.Runner.Doubt, or the label __error__.
	Failure string
}

func (e *DoubtError) Error() string { return "a match is in doubt: " + e.Failure }

// Match is an event that an erasure has found.
type Match struct {
	Stream string
	ID     event.ID
	Line   string // the beginning, of a few matches
}

// Erasure is a backup.Erasure of the events that a log query matches.
type Erasure struct {
	*backup.Erasure
	program    *logql.Program
	times      round.LogTimes
	maxMatches int
	// withMetadata is the program after SearchMetadata, if that makes a difference; else nil.
	withMetadata *logql.Program

	mu         sync.Mutex       // guards the fields below
	matches    map[Match]string // the lines, by stream and id. Many backups have the same event
	inMetadata map[Match]bool   // the events that only withMetadata matches
}

// NewErasure takes over a program, which is of no use once ctx has ended. It completes the options.
func NewErasure(ctx context.Context, repo *backup.Repository, program *logql.Program, span coverage.Span, maxMatches int, o backup.EraseOptions) *Erasure {
	program.PrepareErasure()
	program.InterruptOn(ctx.Done())
	e := &Erasure{program: program, times: round.LogTimes{From: span.From, To: span.To}, maxMatches: maxMatches, matches: map[Match]string{}}
	if program.OverlooksMetadata() {
		wider := *program
		wider.SearchMetadata()
		e.withMetadata = &wider
		e.inMetadata = map[Match]bool{}
	}
	o.NewMatcher = e.newMatcher
	o.Times = selectionOf(program, span).span
	e.Erasure = repo.NewErasure(o)
	return e
}

// Matches returns the events that were found so far, by stream and id.
func (e *Erasure) Matches() []Match {
	matches := slices.SortedFunc(maps.Keys(e.matches), func(a, b Match) int {
		return cmp.Or(cmp.Compare(a.Stream, b.Stream), bytes.Compare(a.ID[:], b.ID[:]))
	})
	for i, m := range matches {
		matches[i].Line = e.matches[m]
	}
	return matches
}

// InMetadata counts the events that stay, although their structured metadata has the text that the query
// seeks. It stops at the limit of matches.
func (e *Erasure) InMetadata() int { return len(e.inMetadata) }

func (e *Erasure) noteMetadata(runner *logql.Runner, found *round.Event) {
	runner.Identify(found.ID)
	if !runner.Matches(found.Stream, found.Type, found.Data) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.inMetadata) < e.maxMatches {
		e.inMetadata[Match{Stream: string(found.Stream), ID: found.ID}] = true
	}
}

func (e *Erasure) newMatcher() backup.Matcher {
	runner := e.program.NewRunner()
	var withMetadata *logql.Runner
	if e.withMetadata != nil {
		withMetadata = e.withMetadata.NewRunner()
	}
	var previous []byte
	var wanted bool
	return func(r *rowchunk.Record) (bool, error) {
		stream, id, err := backup.EventKey(r)
		if err != nil { // a chunk that no index names may be of any table
			return false, nil
		}
		if previous == nil || !bytes.Equal(stream, previous) {
			previous = append(previous[:0], stream...)
			wanted = e.program.MatchesStream(stream)
		}
		found := round.Event{ID: id, Stream: stream}
		if !wanted || !e.times.Has(stream, id) || !readCells(&found, r, beforeAnyExpiry) {
			return false, nil
		}
		runner.Identify(id)
		if runner.Matches(stream, found.Type, found.Data) {
			return true, e.note(runner, &found)
		}
		if withMetadata != nil {
			e.noteMetadata(withMetadata, &found)
		}
		return false, nil
	}
}

// note applies the guards of an erasure to a match, and records it.
func (e *Erasure) note(runner *logql.Runner, found *round.Event) error {
	failure := runner.Doubt(found.Stream, found.Type, found.Data)
	if failure == "" {
		failure = runner.Failure(found.Stream, found.Type, found.Data)
	}
	if failure != "" {
		return &DoubtError{Failure: failure}
	}
	key := Match{Stream: string(found.Stream), ID: found.ID}
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, known := e.matches[key]; known {
		return nil
	}
	if len(e.matches) == e.maxMatches {
		return ErrTooManyMatches
	}
	e.matches[key] = ""
	if len(e.matches) <= examplesMax {
		entry, _ := runner.Entry(found.Stream, found.Type, found.Data)
		e.matches[key] = fmt.Sprintf("%.*s", lineRunes, entry.Line)
	}
	return nil
}
