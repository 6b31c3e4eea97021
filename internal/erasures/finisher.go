package erasures

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// Survey is *survey.Surveyor.
type Survey interface {
	Erased(ctx context.Context, d survey.Deleted) ([]survey.Waiting, error)
	PrefixErased(ctx context.Context, d survey.DeletedPrefix) ([]survey.Waiting, error)
	MatchesErased(ctx context.Context, d survey.DeletedMatches) ([]survey.Waiting, error)
	Matches(ctx context.Context, s survey.Selection, cursor []byte) (survey.MatchPage, error)
	StoredNames(ctx context.Context, q survey.NameQuery) (survey.NamePage, error)
}

// Groups is *groupstore.Store.
type Groups interface {
	Release(ctx context.Context, e group.Erasure) (group.Release, error)
	StalledForUndo(ctx context.Context, e group.Erasure) (*schema.TableView, error)
	TableIDs() []uint32
}

// Env is what a Finisher uses of the node around it. Every field but Panics is needed.
type Env struct {
	members.Cluster
	Meta        Meta
	Survey      Survey
	Groups      Groups
	Coordinator rows.Coordinator
	MaxSkew     time.Duration
	// Completeness returns the catalog's record of losses in the table of events.
	Completeness func() schema.Completeness
	Panics       *panics.Guard
}

// Finisher records erasures, and finishes them. It is safe for concurrent use.
type Finisher struct {
	env       Env
	journal   *journal
	restarted time.Time // zero at the first start of a member

	// Only Step uses these.
	progress    map[key]*progress
	nextContact time.Time // with the others, while another member takes the steps

	mu       sync.Mutex // guards searches
	searches map[key]*copySearch
}

// New reads this node's records.
func New(env Env) (*Finisher, error) {
	j, err := openJournal(env.Meta)
	if err != nil {
		return nil, fmt.Errorf("erasures: read the records: %w", err)
	}
	f := &Finisher{env: env, journal: j, progress: map[key]*progress{}, searches: map[key]*copySearch{}}
	if env.View() != nil {
		f.restarted = time.Now()
	}
	return f, nil
}

// The errors of an erasure that is not accepted.
var (
	ErrTooMany = errors.New(`too many erasures are running: repeat this one when "dunlin erasure list" shows fewer`)
	ErrAhead   = errors.New("the erasure's timestamp lies in the future")
	ErrEnded   = errors.New("an erasure with this timestamp has ended")
)

// newRecord checks that an erasure can be accepted.
func (f *Finisher) newRecord(s Subject, deleted hlc.Timestamp) (Record, error) {
	now := f.env.Coordinator.Clock()
	if now == 0 {
		return Record{}, survey.ErrNoClock
	}
	// An erasure's timestamp may be the skew ahead of the fastest clock, and this clock may be the slowest.
	if deleted.Time().Sub(now.Time()) > 3*f.env.MaxSkew {
		return Record{}, ErrAhead
	}
	if _, size := f.journal.list(isRunning); size >= runningBytesMax {
		return Record{}, ErrTooMany
	}
	return Record{Subject: s, Submitted: now, Deleted: deleted}, nil
}

// Submit records the erasure of a stream or a prefix, whose deletes are acknowledged. It can be repeated.
func (f *Finisher) Submit(ctx context.Context, s Subject) (Record, error) {
	if r, known := f.journal.get(s); known {
		return f.store(ctx, r)
	}
	r, err := f.newRecord(s, s.At)
	if err != nil {
		return r, err
	}
	if r, err = f.store(ctx, r); err != nil || r.Ended != 0 {
		return r, err
	}
	// A replay must not find the dead letters once the command has returned. One page covers all but a large
	// store, and Step repeats the search anyway, so an error does not matter.
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var first copySearch
	_ = f.deleteCopies(ctx, &first, r.copies(), s)
	r.Deleted = max(r.Deleted, first.deleted)
	return f.journal.merge(r)[0], nil
}

// Running returns the running erasures that this node knows, oldest first. It asks no member: while an
// erasure runs, members exchange its record at each step.
func (f *Finisher) Running() []Record {
	running, _ := f.journal.list(isRunning)
	return running
}

func (f *Finisher) eventsTable() (uint32, error) {
	t, err := rows.Table(f.env.View(), schema.EventsTable)
	if err != nil {
		return 0, err
	}
	return t.ID, nil
}

func (f *Finisher) here(format string, args ...any) []survey.Waiting {
	return []survey.Waiting{{Node: f.env.Self, Why: fmt.Sprintf(format, args...)}}
}
