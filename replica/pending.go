package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/internal/replication/cas"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
)

const (
	pendingBytesMax = 8 << 20
	pendingOverhead = 96 // bytes of an entry beside its key
)

// pendingSet lists the proposals that are stored here and not finished. If their coordinator has
// died, somebody else must finish them, and until then they hold back tombstone GC: their entries
// could bring back what was deleted meanwhile.
//
// It may list more than is pending, since fragments arrive in any order. It lists less after a
// start, and once it has overflowed; then complete is false until the store was walked.
type pendingSet struct {
	mu       panics.Mutex // guards the fields below
	entries  map[pendingKey]pendingEntry
	bytes    int
	complete bool
	overflow bool // since the walk began
}

type pendingKey struct {
	key   string
	scope cas.Scope
}

type pendingEntry struct {
	ballot, born hlc.Timestamp
	since        time.Time
}

// openPending follows loadLeaves. A store without acceptor state needs no walk.
func (r *Replica) openPending() {
	r.pending.mu.Lock()
	defer r.pending.mu.Unlock()
	r.pending.entries = map[pendingKey]pendingEntry{}
	r.pending.complete = !slices.ContainsFunc(r.committers, func(c committer) bool { return c.hasPaxosState() })
}

func (c *committer) hasPaxosState() bool { return len(c.marks.sets[record.SpacePaxos]) > 0 }

// note takes up a fragment of an acceptor's row that is being stored.
func (s *pendingSet) note(key, fragment []byte) {
	proposals, err := cas.Proposals(fragment)
	if err != nil || len(proposals) == 0 {
		return // whoever reads the row meets the error
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range proposals {
		s.noteProposal(pendingKey{string(key), proposals[i].Scope}, &proposals[i])
	}
}

// noteProposal is note for one proposal. s.mu is held.
func (s *pendingSet) noteProposal(k pendingKey, p *cas.Proposal) {
	listed, known := s.entries[k]
	switch {
	case p.Ballot < listed.ballot:
	case !p.Pending():
		s.remove(k)
	case known && p.Born == listed.born: // it was inherited, and is as old as it was
		listed.ballot = p.Ballot
		s.entries[k] = listed
	case !known && s.bytes >= pendingBytesMax:
		s.complete, s.overflow = false, true
	default:
		s.remove(k)
		s.entries[k] = pendingEntry{ballot: p.Ballot, born: p.Born, since: time.Now()}
		s.bytes += len(k.key) + pendingOverhead
	}
}

// remove drops an entry, if it is there. s.mu is held.
func (s *pendingSet) remove(k pendingKey) {
	if _, known := s.entries[k]; known {
		delete(s.entries, k)
		s.bytes -= len(k.key) + pendingOverhead
	}
}

// olderThan returns the entries that have been listed for some time, the oldest first.
func (s *pendingSet) olderThan(age time.Duration) (keys []pendingKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, e := range s.entries {
		if time.Since(e.since) >= age {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b pendingKey) int {
		return cmp.Or(s.entries[a].since.Compare(s.entries[b].since), strings.Compare(a.key, b.key))
	})
	return keys
}

// oldest is how long the oldest entry has been listed, in seconds.
func (s *pendingSet) oldest() (seconds float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		seconds = max(seconds, time.Since(e.since).Seconds())
	}
	return seconds
}

// BeforePending returns the largest timestamp up to limit that is older than all pending proposals
// of conditional writes here. Write fences must stay at or below it.
func (r *Replica) BeforePending(limit hlc.Timestamp) hlc.Timestamp {
	s := &r.pending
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
func (r *Replica) Unfinished(ctx context.Context, age time.Duration) ([]cas.Unfinished, error) {
	if err := r.findPending(ctx); err != nil {
		return nil, fmt.Errorf("replica: look for pending proposals: %w", err)
	}
	var all []cas.Unfinished
	for _, k := range r.pending.olderThan(age) {
		key, err := record.ParseKey([]byte(k.key))
		if err != nil {
			return nil, fmt.Errorf("replica: look for pending proposals: %w", err)
		}
		id := key.Token.Range()
		if r.InQuarantine(id) {
			continue
		}
		var pending bool
		err = r.engine.Between(ctx, r.engine.CommitterOf(id), func() (err error) {
			pending, err = r.confirmPending(k)
			return err
		})
		switch {
		case isDamage(err):
			r.Quarantine(id, err)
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

// confirmPending reads a listed proposal, and unlists it if it is finished, superseded or gone. It runs
// between two batches, so that nothing is listed that the store does not have yet.
func (r *Replica) confirmPending(k pendingKey) (pending bool, err error) {
	stored, err := r.engine.Get([]byte(k.key))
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
	r.pending.mu.Lock()
	defer r.pending.mu.Unlock()
	r.pending.remove(k)
	return false, nil
}

// findPending walks all acceptor state if the set is not complete, and has room.
func (r *Replica) findPending(ctx context.Context) error {
	s := &r.pending
	s.mu.Lock()
	due := !s.complete && s.bytes < pendingBytesMax/2
	if due {
		s.overflow = false
	}
	s.mu.Unlock()
	if !due {
		return nil
	}
	leaves, err := r.paxosLeaves(ctx)
	if err != nil {
		return err
	}
	w := storage.NewWalker(r.engine)
	for _, leaf := range leaves {
		// What is damaged comes back from other replicas, and is noted then.
		err := r.notePendingIn(w, leaf)
		if isDamage(err) {
			r.Quarantine(leaf.Range, err)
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

func (r *Replica) notePendingIn(w *storage.Walker, leaf record.Leaf) error {
	if err := w.Begin(storage.WalkRequest{Leaf: leaf, Gaps: *r.quarantine.reads.Load()}); err != nil {
		return err
	}
	for w.Next() {
		r.pending.note(w.Key(), w.Fragment())
	}
	return w.End()
}

// paxosLeaves lists the leaves that have acceptor state.
func (r *Replica) paxosLeaves(ctx context.Context) ([]record.Leaf, error) {
	return r.knownLeaves(ctx, func(m *marks) iter.Seq[*leafSet] { return maps.Values(m.sets[record.SpacePaxos]) })
}
