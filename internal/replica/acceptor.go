package replica

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Vote answers a proposer of conditional writes, as the Paxos acceptor of a partition. The
// error is a *wire.Error.
//
// A promise or a proposal is a mutation batch of one fragment that the committer stores only if
// the state allows it. So it passes the same checks of catalog version and write fence as any
// write, and anti-entropy learns of it in the same way. An inspection takes that path too, which
// is what keeps it from telling of state that is not on disk yet.
func (r *Replica) Vote(ctx context.Context, from ring.NodeID, q *cas.Request) (response cas.Response, err error) {
	panics.Recoverable(func() { response, err = r.serveVote(ctx, from, q) }) // only a committer changes rows
	return response, err
}

func (r *Replica) serveVote(ctx context.Context, from ring.NodeID, q *cas.Request) (cas.Response, error) {
	tok := token.Of(q.Read.Partition)
	v := &vote{r: r, phase: q.Phase, scope: q.Scope, ballot: q.Ballot, id: tok.Range(), key: cas.Key(q.Read.Table, tok, q.Read.Partition)}
	if err := v.cast(ctx, from, q); err != nil {
		return cas.Response{}, err
	}
	if v.response.Refused != 0 || q.Phase == cas.Accept {
		return v.response, nil
	}
	v.response.Read = r.Read(ctx, from, &q.Read)
	if err := v.response.Read.Verdict.Err(); err != nil {
		return cas.Response{}, err
	}
	if a := &v.response.Read; a.Free != nil { // a proposer keeps what it has read
		a.Head, a.Rows = bytes.Clone(a.Head), bytes.Clone(a.Rows)
		a.Free()
		a.Free = nil
	}
	if q.Phase == cas.Inspect {
		after, err := r.engine.Get(v.key)
		if err != nil {
			return cas.Response{}, r.reads.failure("vote", q.Read.Table, v.id, err).Err()
		}
		v.response.Changed = !bytes.Equal(after, v.response.State) || readsInThePast(r.env.Clock, q)
	}
	// Rows may have been dropped, and partly restored, since the vote.
	return v.response, r.mayVote(v.id).Err()
}

// checkProposerTime refuses a request whose time is far from this replica's. clock may be nil.
//
// The refusal is a failure of this replica, and names no ballot. A ballot would preempt the proposer, so one
// replica whose clock is ahead could stop all conditional writes.
func checkProposerTime(clock *hlc.Clock, q *cas.Request) error {
	if clock == nil {
		return nil
	}
	// A ballot from the future would lock the partition until then, and a read from
	// there would show a lease as expired that others still see held.
	if err := clock.CheckClient(max(q.Ballot, hlc.FromTime(time.Unix(q.Read.Now, 0)))); err != nil {
		return wire.Verdict{Code: wire.Failed, Detail: "the coordinator's clock is ahead: " + err.Error()}.Err()
	}
	// A lease counts from its ballot. An accept may be late: its client has asked before the prepare.
	if q.Phase == cas.Prepare {
		if err := clock.CheckRecent(q.Ballot); err != nil {
			return wire.Verdict{Code: wire.Failed, Detail: "the coordinator's clock is behind, as after a pause of its machine: " + err.Error()}.Err()
		}
	}
	return nil
}

// readsInThePast reports whether an inspection may show a lease as held that has long expired. It is not
// refused, because a slow attempt inspects at the time of its ballot. clock may be nil.
func readsInThePast(clock *hlc.Clock, q *cas.Request) bool {
	if clock == nil {
		return false
	}
	last := clock.Last()
	lead := last - clock.WithoutLead(last)
	return clock.CheckRecent(hlc.FromTime(time.Unix(q.Read.Now+1, 0))+lead) != nil // Now is rounded down
}

// vote is one request on its way through a committer. It may outlive the request's memory.
type vote struct {
	r      *Replica
	phase  cas.Phase
	scope  cas.Scope
	ballot hlc.Timestamp
	id     token.RangeID
	key    []byte

	// The committer sets these before the batch is answered.
	response cas.Response
	verdict  wire.Verdict
	err      error // of storage
}

// cast returns once the vote is on disk.
func (v *vote) cast(ctx context.Context, from ring.NodeID, q *cas.Request) error {
	r := v.r
	if err := checkProposerTime(r.env.Clock, q); err != nil {
		return err
	}
	// Born at its ballot, it is refused by the fence before any higher promise can be collected.
	group := wire.Group{Version: q.Read.Version, Born: q.Ballot, Count: 1}
	fragment := q.Proposal
	switch q.Phase {
	case cas.Inspect:
		group.Born = math.MaxInt64
	case cas.Prepare:
		fragment = cas.Promise(q.Ballot)
	case cas.Accept:
	}
	group.Entries = record.AppendEntry(make([]byte, 0, record.EntrySize(v.key, fragment)), v.key, fragment)

	deadline, _ := ctx.Deadline()
	done := make(wire.Verdicts, 1)
	r.applyIf(v.allowed, from, group, deadline, done, 0)
	select {
	case verdict := <-done:
		if verdict.Code != wire.OK {
			return verdict.Err()
		}
	case <-ctx.Done():
		return wire.Verdict{Code: wire.Timeout}.Err()
	}
	if v.err != nil {
		return r.reads.failure("vote", q.Read.Table, v.id, v.err).Err()
	}
	return v.verdict.Err()
}

// allowed decides, on the committer's goroutine, whether the fragment is stored.
func (v *vote) allowed(b *storage.Batch) bool {
	if v.verdict = v.r.mayVote(v.id); v.verdict.Code != wire.OK {
		return false
	}
	stored, err := b.Get(v.key)
	if err != nil {
		v.err = err
		return false
	}
	state, err := cas.DecodeState(stored, v.scope)
	if err != nil {
		v.err = err
		return false
	}
	switch {
	case v.phase == cas.Prepare && !state.Promises(v.ballot), v.phase == cas.Accept && !state.Accepts(v.ballot):
		v.response.Refused = state.Promised
		return false
	case v.phase != cas.Accept:
		v.response.State = stored
	}
	return v.phase != cas.Inspect
}

// mayVote refuses a range in which this replica may have forgotten a vote, or rows that a
// finished proposal counts on.
func (r *Replica) mayVote(id token.RangeID) wire.Verdict {
	if !r.Quarantine.Has(id) && !r.Abstentions.Has(id) {
		return wire.Verdict{}
	}
	return wire.Verdict{Code: wire.Quarantined, Detail: fmt.Sprintf(
		"range %d was damaged on this replica, which takes no part in conditional writes until all other replicas have verified it", id)}
}

// ResumeVoting lets the replica take part in conditional writes again in ranges that were damaged.
// verified reports whether anti-entropy has verified a range with all its other replicas, in
// sessions that began after a time.
func (r *Replica) ResumeVoting(verified func(id token.RangeID, after time.Time) bool) error {
	return r.Abstentions.Resume(func(id token.RangeID, after time.Time) bool {
		return !r.Quarantine.Has(id) && verified(id, after)
	})
}

func (c *committer) hasPaxosState() bool { return len(c.leaves.sets[record.SpacePaxos]) > 0 }

// withPaxosState lists the leaves that have acceptor state.
func (ls *Leaves) withPaxosState(ctx context.Context) ([]record.Leaf, error) {
	return ls.known(ctx, func(m *leafTracker) iter.Seq[*leafSet] { return maps.Values(m.sets[record.SpacePaxos]) })
}
