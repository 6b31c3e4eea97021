package late

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Every is the pause between two idle steps.
const Every = time.Second

const (
	// pageNotes limits a step, and pageBytes the events that it writes at once.
	pageNotes = 2048
	pageBytes = 1 << 20
)

// Env is what a Resolver uses of the node around it. Every field is needed.
type Env struct {
	Peers
	Notes        *Notes
	View         func() *schema.View
	InQuarantine func(token.RangeID) bool
	Logger       *slog.Logger
}

// Peers reaches the other replicas. Every field is needed.
type Peers struct {
	Alive func(ring.NodeID) bool
	Ask   func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	// AppendAgain writes events with a new ingest time.
	AppendAgain func(context.Context, []wire.Group) error
}

// Resolver works off a replica's notes, and answers for it to the others.
type Resolver struct {
	env Env

	// The job's own:
	moves  moves
	failed backoffs
	from   []byte    // where the pass over the notes goes on; nil: there is none
	warned time.Time // of a failure
}

// NewResolver starts nothing.
func NewResolver(env Env) *Resolver { return &Resolver{env: env, failed: backoffs{}} }

// Step is a job. It resolves what it can of the next page of notes.
func (r *Resolver) Step(ctx context.Context) (idle bool, err error) {
	notes, v := r.env.Notes, r.env.View()
	if v == nil {
		return true, nil
	}
	resolved, err := r.step(ctx, v)
	if err != nil {
		notes.resolved.Store(false)
		// Outages and full disks cause these, and have their own alerts. The notes stay.
		if ctx.Err() == nil && time.Since(r.warned) > time.Minute {
			r.warned = time.Now()
			r.env.Logger.Warn("events that arrived late wait to be delivered to tails", "error", err)
		}
	}
	return r.from == nil || resolved == 0, nil
}

func (r *Resolver) step(ctx context.Context, v *schema.View) (resolved int, err error) {
	notes := r.env.Notes
	if err := r.moves.follow(notes.Engine.Meta(), v, notes.Clock.Last()); err != nil {
		return 0, fmt.Errorf("record the replicas of events: %w", err)
	}
	from := r.from
	r.from = nil
	if from == nil {
		if notes.resolved.Swap(true) {
			return 0, nil
		}
		if err := notes.awaitStaged(ctx); err != nil {
			return 0, err
		}
		from = []byte(notePrefix)
	}
	page, err := notes.list(from, pageNotes)
	if len(page) == pageNotes {
		r.from = append(page[pageNotes-1].key(), 0)
	}
	for group, alike := range byReplicas(v, page) {
		if !r.failed.isDue(group, time.Now()) {
			continue
		}
		done, failure := r.resolve(ctx, v, alike)
		failure = errors.Join(failure, notes.remove(ctx, done))
		if failure != nil || len(done) > 0 { // notes that merely wait say nothing about the next attempt
			r.failed.record(group, failure != nil, time.Now())
		}
		resolved, err = resolved+len(done), errors.Join(err, failure)
	}
	if resolved < len(page) {
		notes.resolved.Store(false)
	}
	return resolved, err
}

// byReplicas groups notes by their table and replica set.
func byReplicas(v *schema.View, notes []note) map[[2]uint32][]note {
	groups := map[[2]uint32][]note{}
	for _, n := range notes {
		key := [2]uint32{n.table}
		if t := v.Table(n.table); t != nil {
			key[1] = uint32(v.Ring.SetOf(t.Placement, n.token.Range()))
		}
		groups[key] = append(groups[key], n)
	}
	return groups
}

// resolve returns those notes of one table and replica set that are no longer needed.
func (r *Resolver) resolve(ctx context.Context, v *schema.View, notes []note) (done []note, err error) {
	t := v.Table(notes[0].table)
	switch {
	case t == nil && v.Dropped.Has(notes[0].table):
		return notes, nil
	case t == nil: // the view is older than the note
		return nil, nil
	}
	open, done, err := r.sift(ctx, notes)
	if len(open) == 0 {
		return done, err
	}
	at := &quorum.Place{Ring: v.Ring, Placement: t.Placement, Range: open[0].token.Range(), Self: r.env.Notes.Self}
	replicas := v.Ring.Writers(at.Placement, at.Range)
	rank := slices.IndexFunc(replicas, func(m uint16) bool { return v.Ring.Member(m).ID == at.Self })
	said := r.ask(ctx, v, replicas, open)
	now := r.env.Notes.Clock.Last()
	var again []note
	for i, n := range open {
		e := evidence{rank: rank, age: now.Time().Sub(n.made.Time()), moved: n.ingested <= r.moves.ranges[n.token.Range()].since}
		for replica := range said {
			e.add(replica, said[replica][i])
		}
		switch e.judge(at) {
		case delivered:
			done = append(done, n)
		case appendAgain:
			again = append(again, n)
		case wait:
		}
	}
	written, err := r.appendAgain(ctx, again)
	return append(done, written...), err
}

// sift separates the notes that are open from those whose event is gone, or has got a later ingest
// time, which takes over. It leaves out those of ranges in quarantine, whose events may come back.
func (r *Resolver) sift(ctx context.Context, notes []note) (open, done []note, err error) {
	damaged := func(n note) bool { return r.env.InQuarantine(n.token.Range()) }
	notes = slices.DeleteFunc(slices.Clone(notes), damaged)
	isOpen := make([]bool, len(notes))
	err = eachRow(ctx, r.env.Notes.Engine, notes, func(i int, _ []byte, row *record.Row) bool {
		isOpen[i] = isOpen[i] || winnerIngested(row) <= notes[i].ingested
		return true
	})
	if err != nil {
		return nil, nil, err
	}
	for i, n := range notes {
		if isOpen[i] {
			open = append(open, n)
		} else if !damaged(n) {
			done = append(done, n)
		}
	}
	return open, done, nil
}

// appendAgain writes the events of some notes again, up to pageBytes, and returns those notes.
//
// As for any repair, the accept time is from before the read. So write fences refuse the events
// before a tombstone that the read has missed can be collected (ADR 27).
func (r *Resolver) appendAgain(ctx context.Context, notes []note) (written []note, err error) {
	if len(notes) == 0 {
		return nil, nil
	}
	clock := r.env.Notes.Clock
	now, err := clock.Now()
	if err != nil {
		return nil, err
	}
	g := wire.Group{Born: min(now, clock.Begun())}
	last := -1
	err = eachRow(ctx, r.env.Notes.Engine, notes, func(i int, key []byte, row *record.Row) bool {
		if i != last {
			if len(g.Entries) >= pageBytes {
				return false
			}
			last, written = i, append(written, notes[i])
		}
		g.Entries = record.AppendEntry(g.Entries, key, row.Append(nil))
		g.Count++
		return true
	})
	if err == nil && g.Count > 0 {
		err = r.env.AppendAgain(ctx, []wire.Group{g})
	}
	if err != nil {
		return nil, err
	}
	return written, nil
}
