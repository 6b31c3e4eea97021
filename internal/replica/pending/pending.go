// Package pending lists the proposals of conditional writes that a replica has stored, and that are not finished.
//
// If their coordinator has died, somebody else must finish them, and until then they hold back tombstone GC:
// their entries could bring back what was deleted meanwhile.
package pending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/quarantine"
	"github.com/dunlindb/dunlin/storage"
)

const (
	bytesMax = 8 << 20
	overhead = 96 // bytes of an entry beside its key
)

// Env is what a Set uses of its replica. Every field is needed.
type Env struct {
	Engine *storage.Engine
	Gaps   *quarantine.Set
	// Leaves lists the leaves that have acceptor state.
	Leaves func(context.Context) ([]record.Leaf, error)
}

// Set lists the pending proposals of one replica. Only Oldest may be called before Open.
//
// It may list more than is pending, since fragments arrive in any order. It lists less after a
// start, and once it has overflowed; then complete is false until the store was walked.
type Set struct {
	env Env

	mu       panics.Mutex // guards the fields below
	entries  map[proposalKey]entry
	bytes    int
	complete bool
	overflow bool // since the walk began
}

type proposalKey struct {
	key   string
	scope cas.Scope
}

type entry struct {
	ballot, born hlc.Timestamp
	since        time.Time
}

// Open makes the set ready. A store without acceptor state needs no walk.
func (s *Set) Open(env Env, hasState bool) {
	s.env = env
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = map[proposalKey]entry{}
	s.complete = !hasState
}

// Note takes up a fragment of an acceptor's row that is being stored.
func (s *Set) Note(key, fragment []byte) {
	proposals, err := cas.Proposals(fragment)
	if err != nil || len(proposals) == 0 {
		return // whoever reads the row meets the error
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range proposals {
		s.noteProposal(proposalKey{string(key), proposals[i].Scope}, &proposals[i])
	}
}

// noteProposal is Note for one proposal. s.mu is held.
func (s *Set) noteProposal(k proposalKey, p *cas.Proposal) {
	listed, known := s.entries[k]
	switch {
	case p.Ballot < listed.ballot:
	case !p.Pending():
		s.remove(k)
	case known && p.Born == listed.born: // it was inherited, and is as old as it was
		listed.ballot = p.Ballot
		s.entries[k] = listed
	case !known && s.bytes >= bytesMax:
		s.complete, s.overflow = false, true
	default:
		s.remove(k)
		s.entries[k] = entry{ballot: p.Ballot, born: p.Born, since: time.Now()}
		s.bytes += len(k.key) + overhead
	}
}

// remove drops an entry, if it is there. s.mu is held.
func (s *Set) remove(k proposalKey) {
	if _, known := s.entries[k]; known {
		delete(s.entries, k)
		s.bytes -= len(k.key) + overhead
	}
}

// olderThan returns the entries that have been listed for some time, the oldest first.
func (s *Set) olderThan(age time.Duration) (keys []proposalKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, e := range s.entries {
		if time.Since(e.since) >= age {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b proposalKey) int {
		return cmp.Or(s.entries[a].since.Compare(s.entries[b].since), strings.Compare(a.key, b.key))
	})
	return keys
}

// Oldest is how long the oldest entry has been listed, in seconds.
func (s *Set) Oldest() (seconds float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		seconds = max(seconds, time.Since(e.since).Seconds())
	}
	return seconds
}

// Before returns the largest timestamp up to limit that is older than all pending proposals.
// Write fences must stay at or below it.
func (s *Set) Before(limit hlc.Timestamp) hlc.Timestamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.complete {
		return 0
	}
	for _, e := range s.entries {
		limit = min(limit, e.born-1)
	}
	return limit
}

// Unfinished returns the proposals that have been pending here for some time, the oldest first.
// It must not be called concurrently.
func (s *Set) Unfinished(ctx context.Context, age time.Duration) ([]cas.Unfinished, error) {
	if err := s.find(ctx); err != nil {
		return nil, fmt.Errorf("replica: look for pending proposals: %w", err)
	}
	var all []cas.Unfinished
	for _, k := range s.olderThan(age) {
		key, err := record.ParseKey([]byte(k.key))
		if err != nil {
			return nil, fmt.Errorf("replica: look for pending proposals: %w", err)
		}
		id := key.Token.Range()
		if s.env.Gaps.Has(id) {
			continue
		}
		var pending bool
		err = s.env.Engine.Between(ctx, s.env.Engine.CommitterOf(id), func() (err error) {
			pending, err = s.confirm(k)
			return err
		})
		switch {
		case isDamage(err):
			s.env.Gaps.Note(id, err)
		case err != nil:
			return nil, fmt.Errorf("replica: look for pending proposals: %w", err)
		case pending:
			all = append(all, cas.Unfinished{Table: key.Table, Partition: key.Partition, Scope: k.scope})
		}
	}
	return all, nil
}

func isDamage(err error) bool {
	return errors.Is(err, storage.ErrCorrupt) || errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrPoison)
}

// confirm reads a listed proposal, and unlists it if it is finished, superseded or gone. It runs
// between two batches, so that nothing is listed that the store does not have yet.
func (s *Set) confirm(k proposalKey) (pending bool, err error) {
	stored, err := s.env.Engine.Get([]byte(k.key))
	if err != nil {
		return false, err
	}
	var proposals []cas.Proposal
	if stored != nil {
		if proposals, err = cas.Proposals(stored); err != nil {
			return false, err
		}
	}
	if slices.ContainsFunc(proposals, func(p cas.Proposal) bool { return p.Scope == k.scope && p.Pending() }) {
		return true, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(k)
	return false, nil
}

// find walks all acceptor state if the set is not complete, and has room.
func (s *Set) find(ctx context.Context) error {
	s.mu.Lock()
	due := !s.complete && s.bytes < bytesMax/2
	if due {
		s.overflow = false
	}
	s.mu.Unlock()
	if !due {
		return nil
	}
	leaves, err := s.env.Leaves(ctx)
	if err != nil {
		return err
	}
	w := storage.NewWalker(s.env.Engine)
	for _, leaf := range leaves {
		// What is damaged comes back from other replicas, and is noted then.
		err := s.noteLeaf(w, leaf)
		if isDamage(err) {
			s.env.Gaps.Note(leaf.Range, err)
		} else if err != nil && !errors.Is(err, storage.ErrGap) {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.complete = !s.overflow
	return nil
}

func (s *Set) noteLeaf(w *storage.Walker, leaf record.Leaf) error {
	if err := w.Begin(storage.WalkRequest{Leaf: leaf, Gaps: *s.env.Gaps.Reads()}); err != nil {
		return err
	}
	for w.Next() {
		s.Note(w.Key(), w.Fragment())
	}
	return w.End()
}
