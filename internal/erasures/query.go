package erasures

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// Query is an erasure by a query, after the deletes of its matches. It lives only as long as a request.
type Query struct {
	survey.DeletedMatches
	User, Tenant string
	// Streams begins the name of each stream that the query may select.
	Streams string
	// Unsearched is Record.Unsearched, of the search for the matches.
	Unsearched bool
}

// Subject identifies the erasure without its query.
func (q *Query) Subject() Subject {
	return Subject{At: q.Began, User: q.User, Tenant: q.Tenant, From: q.From, To: q.To}
}

const (
	searchesMax = 100
	searchesFor = 10 * time.Minute // after the last request
)

// SubmitQuery continues the search for the copies of a query's matches, and deletes them. After the last
// page it records the erasure. Until then, the caller has to call again: on any node, though each node has
// its own position.
func (f *Finisher) SubmitQuery(ctx context.Context, q *Query) (r Record, recorded bool, err error) {
	// A record does not tell a repeated request from another query with the same timestamp, so both search.
	if r, known := f.journal.get(q.Subject()); known && r.Ended != 0 {
		return r, false, ErrEnded
	}
	if r, err = f.newRecord(q.Subject(), q.At); err != nil {
		return r, false, err
	}
	name := sha256.Sum256(fmt.Appendf(nil, "%x %s", q.Subject().key(), q.Program))
	search, begun := f.takeSearch(name)
	if !begun { // first, so that no worker writes a letter behind the search
		released, err := f.env.Groups.Release(ctx, group.Erasure{Prefix: q.Streams, Deleted: r.Submitted.Time()})
		if err != nil {
			return r, false, fmt.Errorf("take the events from the workers of consumer groups: %w", err)
		}
		if released.Changed {
			search.deleted = f.env.Coordinator.Clock()
		}
	}
	selection := q.Selection
	selection.Copies = &survey.Origin{}
	if err = f.deleteCopies(ctx, search, selection, q.Subject()); err != nil || !search.done {
		f.keepSearch(name, search)
		return r, false, err
	}
	r.Deleted = max(r.Deleted, search.deleted)
	r.Unsearched = q.Unsearched || search.unsearched
	r, err = f.store(ctx, r)
	return r, err == nil, err
}

// takeSearch gives a search to one request at a time. Another request meanwhile begins its own.
func (f *Finisher) takeSearch(name key) (s *copySearch, begun bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s = f.searches[name]; s == nil {
		return new(copySearch), false
	}
	delete(f.searches, name)
	return s, true
}

// keepSearch forgets the oldest search if there are too many. That one then begins again.
func (f *Finisher) keepSearch(name key, s *copySearch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s.used = time.Now()
	f.searches[name] = s
	if len(f.searches) > searchesMax {
		names := slices.Collect(maps.Keys(f.searches))
		delete(f.searches, slices.MinFunc(names, func(a, b key) int { return f.searches[a].used.Compare(f.searches[b].used) }))
	}
}

func (f *Finisher) forgetOldSearches() {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.searches, func(_ key, s *copySearch) bool { return time.Since(s.used) > searchesFor })
}

// CheckQuery has all members run the query again, and returns what they wait for. That proves more than Step
// can, so it ends the erasure. It records an erasure whose client has not done so, but only once the matches
// are gone: until then, nothing shows that the client means to erase them.
func (f *Finisher) CheckQuery(ctx context.Context, q *Query) ([]survey.Waiting, error) {
	r, recorded, err := f.Find(ctx, q.Subject())
	if err != nil {
		return nil, err
	}
	if !recorded {
		if waiting, err := f.env.Survey.MatchesErased(ctx, q.DeletedMatches); len(waiting) > 0 || err != nil {
			return waiting, err
		}
		if r, recorded, err = f.SubmitQuery(ctx, q); !recorded {
			return f.here(whyCopies), err
		}
	}
	d := q.DeletedMatches
	d.At = max(d.At, r.Deleted)
	d.WithCopies = true
	waiting, err := f.stallsForUndo(ctx, &r)
	if len(waiting) == 0 && err == nil {
		waiting, err = f.copiesErased(ctx, d)
	}
	switch {
	case err != nil:
		return nil, err
	case slices.ContainsFunc(waiting, isMissed):
		r.Unsearched = true
	case len(waiting) > 0, r.Checked:
		return waiting, nil
	default:
		r.Checked = true
		r.Ended = f.now(r)
	}
	_, err = f.store(ctx, r)
	return waiting, err
}

// now is a time for a record's end, also while this node does not trust its clock.
func (f *Finisher) now(r Record) hlc.Timestamp { return max(f.env.Coordinator.Clock(), r.Deleted) }

func isMissed(w survey.Waiting) bool { return w.Missed != "" }
