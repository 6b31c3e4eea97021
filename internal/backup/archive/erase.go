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

	mu      sync.Mutex       // guards matches
	matches map[Match]string // the lines, by stream and id. Many backups have the same event
}

// NewErasure takes over a program, which is of no use once ctx has ended. It completes the options.
func NewErasure(ctx context.Context, repo *backup.Repository, program *logql.Program, span coverage.Span, maxMatches int, o backup.EraseOptions) *Erasure {
	program.PrepareErasure()
	program.InterruptOn(ctx.Done())
	e := &Erasure{program: program, times: round.LogTimes{From: span.From, To: span.To}, maxMatches: maxMatches, matches: map[Match]string{}}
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

func (e *Erasure) newMatcher() backup.Matcher {
	runner := e.program.NewRunner()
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
		if !runner.Matches(stream, found.Type, found.Data) {
			return false, nil
		}
		return true, e.note(runner, &found)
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
