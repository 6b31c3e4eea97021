package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// attempt is one ballot of a proposer, for all its active updates (ADR 68):
//
//  1. Prepare: a quorum promises the ballot, and tells its highest proposal and its rows.
//  2. Evaluate: the updates run in order, on those rows and on what a pending proposal writes.
//  3. Accept: a quorum stores the new proposal, which decides it. Also one that writes nothing
//     needs that: it supersedes what a minority may have accepted, which could else appear later.
//  4. Commit: its entries are written as an ordinary mutation, to a quorum.
//  5. Finish: the acceptors are told so. Nobody waits for that.
type attempt struct {
	c       *Coordinator
	p       *proposer
	updates []*update
	readers int // how many of them, from the first on, it reads for; the others wait for the next
	voters  *voters

	ballot hlc.Timestamp
	born   hlc.Timestamp
	slice  snapshot

	prepared  bool
	roundTime time.Duration // of its last request to the voters
}

// preemptedError means that an acceptor has promised a higher ballot.
type preemptedError struct{ ballot hlc.Timestamp }

func (e *preemptedError) Error() string {
	return fmt.Sprintf("coordinator: a replica has promised ballot %d", e.ballot)
}

func (p *proposer) newAttempt() *attempt {
	a := &attempt{c: p.c, p: p, updates: p.active, readers: len(p.active)}
	if p.overread {
		a.readers, p.overread = 1, false
	}
	return a
}

// run ends the updates that it decides. After an error those that have not ended are still open.
func (a *attempt) run() error {
	ctx, cancel := context.WithDeadline(context.Background(), a.deadline())
	defer cancel()
	highest, err := a.prepare(ctx)
	if err != nil {
		return err
	}
	proposal, effects, err := a.evaluate(ctx, &highest)
	if err != nil {
		return err
	}
	a.prepared = true
	accept := a.voters.request(cas.Accept, a.ballot)
	accept.Proposal = proposal.Fragment()
	if _, err := a.ask(ctx, accept); err != nil {
		return err
	}
	a.noteDecided(effects)

	var commit GroupResult
	if proposal.Pending() {
		if commit, err = a.commit(ctx, &proposal); err != nil {
			return err
		}
		a.finish(proposal.Finished())
	}
	if a.slice.differs && !highest.Pending() {
		a.repair(ctx)
	}
	for _, e := range effects {
		e.born, e.commit = a.born, commit
		e.update.end(e.effect, nil)
	}
	return nil
}

// deadline is when nobody waits any more, and no later than acceptors expect.
func (a *attempt) deadline() (last time.Time) {
	for _, u := range a.updates {
		if u.deadline.After(last) {
			last = u.deadline
		}
	}
	if most := time.Now().Add(cas.AttemptMax); last.After(most) {
		return most
	}
	return last
}

// mayRetry reports whether another attempt should follow an error. One that has failed after its
// prepare is always followed: the next prepare finds out what became of it, or that too few
// replicas are left.
func (a *attempt) mayRetry(err error) bool {
	if preempted, ok := errors.AsType[*preemptedError](err); ok {
		a.p.refused = max(a.p.refused, preempted.ballot)
		a.p.round.notePreempted()
		return true
	}
	if retry, ok := errors.AsType[*retryError](err); ok {
		ctx, cancel := context.WithDeadline(context.Background(), a.deadline())
		defer cancel()
		_, newer := a.c.newer(ctx, a.voters.view, retry.stale)
		return newer
	}
	return a.prepared && !errors.Is(err, ErrStopping) && !errors.Is(err, panics.ErrRecovered)
}

func (a *attempt) ask(ctx context.Context, q *cas.Request) ([]vote, error) {
	start := time.Now()
	votes, err := a.c.poll(ctx, (*attemptTracer)(a), &a.p.round, a.voters, q)
	a.roundTime = time.Since(start)
	return votes, err
}

// prepare gets the promises, and reads the slice. It returns the highest proposal, which is pending
// unless the slice is sure to show its entries.
func (a *attempt) prepare(ctx context.Context) (highest cas.Proposal, err error) {
	if a.voters, err = a.c.votersOf(a.updates[0]); err != nil {
		return highest, err
	}
	deadline, _ := ctx.Deadline()
	now, _, err := a.c.stamp(ctx, WriteOptions{}, deadline)
	if err != nil {
		return highest, err
	}
	a.ballot = max(now, a.p.refused+1)
	a.born = min(a.ballot, a.c.env.Clock.Begun())
	a.slice = a.c.newSnapshot(a.voters, a.updates[:a.readers], a.c.env.Clock.WithoutLead(a.ballot).Seconds())
	votes, err := a.ask(ctx, a.slice.request(cas.Prepare, a.ballot))
	if err != nil {
		return highest, err
	}
	highest, unanimous := highestProposal(votes)
	if highest.Ballot == a.p.finished {
		highest = highest.Finished() // before any of these replicas was asked
	}
	// Each replica has read its rows after it had its proposal. So if all have the same one, all
	// that is not in it was at a quorum by then, and one of them shows it. A replica with an older
	// one may have answered before such a commit, and may be the only one here that has received it.
	if !unanimous {
		if votes, err = a.ask(ctx, a.slice.request(cas.Inspect, 0)); err != nil {
			return highest, err
		}
	}
	return highest, a.slice.add(votes)
}

// highestProposal returns the proposal with the highest ballot, as pending if any acceptor has it so,
// and whether all acceptors have that ballot.
func highestProposal(votes []vote) (highest cas.Proposal, unanimous bool) {
	highest, unanimous = votes[0].state.Proposal, true
	for i := range votes[1:] {
		p := &votes[1+i].state.Proposal
		unanimous = unanimous && p.Ballot == highest.Ballot
		if p.Ballot > highest.Ballot || p.Ballot == highest.Ballot && (p.Pending() || highest.Expired) {
			highest = *p
		}
	}
	return highest, unanimous
}

// noteDecided follows the accept. An update at level Any asks for no more than that.
func (a *attempt) noteDecided(effects []evaluated) {
	for _, e := range effects {
		if !e.writes() {
			continue // it waits for the commit, so that plain reads see what it has seen
		}
		e.update.mu.Lock()
		e.update.decided = true
		e.update.mu.Unlock()
		if e.update.options.Level == quorum.Any {
			e.update.end(e.effect, nil)
		}
	}
}

// commit writes a proposal's entries. The promise that goes with them changes nothing, but has
// them synced also by replicas with periodic durability: they are about to be the only copy.
func (a *attempt) commit(ctx context.Context, p *cas.Proposal) (GroupResult, error) {
	entries := record.AppendEntry(p.Entries[:len(p.Entries):len(p.Entries)], a.voters.key(), cas.Promise(a.ballot))
	ctx = context.WithValue(ctx, TracerKey{}, (*attemptTracer)(a))
	return a.c.commitEntries(ctx, &a.updates[0].read, a.voters.level, a.born, entries)
}

// commitEntries writes entries of a partition as one mutation, for which no hint counts. What they
// append gets its ingest time now: it has not been visible before.
func (c *Coordinator) commitEntries(ctx context.Context, of *ReadRequest, level quorum.Level, born hlc.Timestamp, entries []byte) (GroupResult, error) {
	deadline, _ := ctx.Deadline()
	w, err := c.newWrite(ctx, WriteOptions{Level: level, Whole: true, Timeout: max(time.Until(deadline), 1)})
	if err != nil {
		return GroupResult{}, err
	}
	defer w.Release()
	w.Strict()
	w.born, w.internal = born, true
	table := w.View().Current(of.Table)
	if table == nil {
		return GroupResult{}, &quorum.UnknownTableError{Table: of.Table.ID}
	}
	tok := token.Of(of.Partition)
	for len(entries) > 0 {
		key, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return GroupResult{}, err
		}
		w.addRow(table, tok, key, fragment)
		entries = rest
	}
	if err := w.placeAnew(ctx); err != nil {
		return GroupResult{}, err
	}
	result, err := c.Commit(ctx, w)
	if err != nil {
		return GroupResult{}, err
	}
	return *result.Row(0), result.Err()
}

// finish tells all replicas that are alive. One that does not hear it makes an attempt of its own.
func (a *attempt) finish(p cas.Proposal) {
	a.p.finished = p.Ballot
	v := a.voters
	group := wire.Group{Version: v.version, Born: a.born, Count: 1, Entries: record.AppendEntry(nil, v.key(), p.Fragment())}
	deadline := time.Now().Add(Patience)
	for _, member := range v.writers() {
		if id := v.view.Ring.Member(member).ID; a.c.alive(id) {
			a.c.env.Peers.Apply(id, &group, deadline, unheard{}, 0)
		}
	}
}

// repair has an ordinary read make the replicas equal whose rows have differed: by a plain write, or
// a commit that one has missed. Linearizability does not depend on it, so it may fail.
func (a *attempt) repair(ctx context.Context) {
	q := a.slice.read
	q.Options = ReadOptions{Level: a.voters.level}
	q.among = a.slice.replicas
	if r, err := newReader(ctx, a.voters.execution(a.c), &q); err == nil && r.run() == nil {
		r.result(false).Release()
	}
}
