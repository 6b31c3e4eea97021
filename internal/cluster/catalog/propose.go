package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/paxos"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// Proposer has changes of the document decided, as a Paxos proposer.
type Proposer struct {
	self       ring.NodeID
	local      *localCopy
	acceptor   *acceptor
	learner    *Learner
	identities *Identities
	caller     Caller
	entropy    io.Reader
	now        func() time.Time
	stalled    func() error // Env.Stalled
	hold       func() error // Env.Hold
	panics     *panics.Guard
	jitter     *jitter
	metrics    *metrics

	proposing slot // one proposal of this node at a time
	queue     proposalQueue
}

// Propose changes the document. change gets a copy of the present document and
// returns what should follow; version, predecessor and proposal id are filled in.
// It may be called several times, each time with a newer document, when others
// propose too, so it must find out by itself whether what it wants is so already:
// then it returns ErrUnchanged, and Propose succeeds. Its other errors end the
// proposal. When Propose succeeds this node has adopted the document.
//
// ErrUnchanged and the other errors of change are judged by this node's copy, with no vote. If a
// client is to hear of them, call Catalog.AwaitNewest first, as the admin port's routes do, or use Catalog.Enact.
//
// Without a majority of voters the error is a *document.NoMajorityError after noMajorityMax, or when ctx
// ends; the change may then still be decided later.
func (pr *Proposer) Propose(ctx context.Context, change func(document.Document) (document.Document, error)) error {
	return pr.proposeAt(ctx, 0, change)
}

// proposeUndated is Propose for a change that records no time, and that a held cluster needs.
func (pr *Proposer) proposeUndated(ctx context.Context, change func(document.Document) (document.Document, error)) error {
	p := newProposal(0, change)
	p.undated = true
	return pr.count(pr.propose(ctx, p))
}

// checkHold refuses a change while nothing confirms this node's time. The change might record a wrong time,
// such as the beginning of an undo window, which a confirmation would then end at once.
func (pr *Proposer) checkHold(p *proposal) error {
	if pr.hold == nil || p.undated || p.raisesLevel {
		return nil
	}
	if err := pr.hold(); err != nil {
		return fmt.Errorf("catalog: this node takes no change of the catalog now: %w", err)
	}
	return nil
}

// proposeAt is Propose for a change that is right only once a time has passed: *document.ClockError
// if that is not so by the clocks of most voters.
func (pr *Proposer) proposeAt(ctx context.Context, passed hlc.Timestamp, change func(document.Document) (document.Document, error)) error {
	return pr.count(pr.propose(ctx, newProposal(passed, change)))
}

// count counts how a proposal has ended, and returns its error if it has failed.
func (pr *Proposer) count(err error) error {
	outcome := "decided"
	switch {
	case errors.Is(err, document.ErrUnchanged):
		outcome, err = "unchanged", nil
	case err != nil:
		outcome = "failed"
	}
	pr.metrics.proposals.WithLabelValues(outcome).Inc()
	return err
}

func (pr *Proposer) propose(ctx context.Context, p *proposal) error {
	if cur := pr.local.current(); cur != nil && !p.raisesLevel {
		if err := cur.doc.CheckLevel(); err != nil {
			return err
		}
	}
	if err := pr.checkDisk(); err != nil {
		return err
	}
	if err := pr.checkHold(p); err != nil {
		return err
	}
	ctx, cancel := withDefaultTimeout(ctx, proposeTimeout)
	defer cancel()
	pr.queue.add(p)
	defer pr.queue.remove(p)
	select {
	case err := <-p.done: // it was decided together with that of another caller
		return err
	case pr.proposing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("catalog: waiting for another proposal of this node: %w", ctx.Err())
	}
	defer pr.proposing.release()
	select {
	case err := <-p.done:
		return err
	default:
		return pr.decide(ctx, p)
	}
}

// noMajorityMax is how long a proposal is tried while no majority of the voters answers: some
// more than a node needs to start again.
const noMajorityMax = 5 * time.Second

// decide has a change decided, together with those that wait behind it.
func (pr *Proposer) decide(ctx context.Context, own *proposal) error {
	var (
		wait    backoff
		above   paxos.Ballot
		last    *decided
		d       *draft
		heard   = time.Now()          // when a majority last answered
		offered = len(own.drafts) > 0 // by another caller, who has given up
	)
	for {
		cur := pr.local.current()
		if cur == nil {
			return ErrNoCatalog
		}
		if cur != last {
			var err error
			if d, err = pr.draft(cur, own); pr.overtaken(cur, err) {
				continue
			} else if err != nil {
				return err
			}
			last, above = cur, pr.acceptor.highestPromised(ctx, cur.doc.Version.Next())
		}
		round := pr.runBallot(ctx, cur, above.Next(pr.self), own.passed, d.raw)
		if round.decided != nil {
			done, err := pr.conclude(ctx, d.doc.Proposal, round)
			if done {
				d.deliver()
			}
			if done || (err != nil && !pr.overtaken(cur, err)) {
				return err
			}
			continue // another's document: see what is left to change in it
		}
		if round.early != nil {
			return round.early
		}
		above, offered = round.highest, offered || round.offered
		pr.metrics.retries.Inc()
		if round.alive > round.voters/2 {
			heard = time.Now()
		}
		if time.Since(heard) >= noMajorityMax || !pr.jitter.pause(ctx, &wait) {
			round.offered = offered
			return round.failure(ctx.Err())
		}
	}
}

// overtaken reports whether a document could not be read because it has parts of the version
// that it follows, and this node has gone on to a later one.
func (pr *Proposer) overtaken(followed *decided, err error) bool {
	return errors.As(err, new(*document.LackingError)) && pr.local.current() != followed
}

// draft is a document that is to follow another.
type draft struct {
	doc     *document.Document
	raw     []byte
	results map[*proposal]error // of changes that it has, or that make no sense behind those
}

// deliver gives those who wait their results, once the draft is decided.
func (d *draft) deliver() {
	for p, err := range d.results {
		p.done <- err
	}
}

// draft makes the document in which a change follows a decided one, and with it the others
// that wait, one behind the other. Those that cannot be decided together wait on.
func (pr *Proposer) draft(cur *decided, own *proposal) (*draft, error) {
	others := pr.queue.behind(own)
	for {
		d, err := pr.combine(cur, own, others)
		if err == nil || len(others) == 0 {
			return d, err
		}
		others = others[:len(others)/2] // one of them may be to blame
	}
}

func (pr *Proposer) combine(cur *decided, own *proposal, others []*proposal) (*draft, error) {
	doc, err := pr.successor(cur, cur.doc, own)
	if err != nil {
		return nil, err
	}
	d := &draft{doc: doc, results: map[*proposal]error{}}
	for _, p := range others {
		next, err := pr.successor(cur, d.doc, p)
		var alone *successorError
		switch {
		case err == nil:
			d.doc, d.results[p] = next, nil
		case !errors.As(err, &alone):
			d.results[p] = err
		}
	}
	if d.doc.Proposal, err = uuid.NewRandomFromReader(pr.entropy); err != nil {
		return d, fmt.Errorf("catalog: generate a proposal id: %w", err)
	}
	own.drafted(d.doc)
	for p, err := range d.results {
		if err == nil {
			p.drafted(d.doc)
		}
	}
	e, err := document.Encode(d.doc, cur.encoded)
	if err != nil {
		return d, err
	}
	d.raw = e.Bundle(cur.encoded, 0)
	_, err = pr.local.decode(d.raw)
	return d, err
}

// successorError: a change makes a document that cannot follow the present one.
type successorError struct{ error }

// Unwrap returns why.
func (e *successorError) Unwrap() error { return e.error }

// successor is the document that a change makes of one that is to follow a decided one too.
func (pr *Proposer) successor(cur *decided, from *document.Document, p *proposal) (*document.Document, error) {
	if err := p.missed(cur.doc); err != nil {
		return nil, err
	}
	var next document.Document
	err := pr.panics.Do(panics.Catalog, func() (err error) { // the change has only a copy
		next, err = p.change(from.Clone())
		return err
	})
	if err != nil {
		return nil, err
	}
	cur.doc.Precede(&next, cur.hash)
	cur.doc.TrackCompleteness(&next, pr.now())
	if err := renewKey(pr.entropy, cur.doc, &next); err != nil {
		return nil, err
	}
	if err := cur.doc.CheckSuccessor(&next); err != nil {
		return nil, &successorError{err}
	}
	return &next, nil
}

// conclude adopts the document that a round has brought, and reports whether it is the
// proposal.
func (pr *Proposer) conclude(ctx context.Context, proposal uuid.UUID, r *round) (bool, error) {
	// What is decided is adopted even if the caller has lost patience.
	if err := pr.learner.adopt(context.WithoutCancel(ctx), r.decided, r.from); err != nil {
		return false, err
	}
	conc.Signal(pr.learner.decidedHere)
	return pr.local.current().doc.Proposal == proposal, nil
}

// round is how a ballot went.
type round struct {
	decided []byte // a decided document, ours or another's; nil: none
	from    string // the address of who had it; empty: it was decided here
	highest paxos.Ballot
	voters  int
	alive   int  // voters that answered
	offered bool // they were asked to accept
	cause   error
	early   *document.ClockError // why a voter gave no promise, and too few others did
}

func (r *round) failure(end error) error {
	cause := r.cause
	if cause == nil {
		cause = end
	}
	return &document.NoMajorityError{Voters: r.voters, Need: r.voters/2 + 1, Alive: r.alive, Offered: r.offered, Cause: cause}
}

// runBallot drives one ballot for the document after cur.
func (pr *Proposer) runBallot(ctx context.Context, cur *decided, ballot paxos.Ballot, passed hlc.Timestamp, value []byte) *round {
	pr.metrics.ballots.Inc()
	voters := cur.doc.Layout.Voters()
	ids := make([]uuid.UUID, len(voters))
	for i, v := range voters {
		ids[i] = v.ID
	}
	p := paxos.NewProposer(ids, ballot, value)
	r := &round{voters: len(voters)}
	req := ballotRequest{Version: cur.doc.Version.Next(), Previous: cur.hash, Ballot: ballot, Passed: passed}
	pr.gather(ctx, cur, voters, callPrepare, req, r, func(from uuid.UUID, a *ballotAnswer) bool {
		return a.Promise != nil && p.OnPromise(from, *a.Promise) != paxos.Preparing
	})
	if r.decided == nil && p.Phase() == paxos.Accepting {
		req.Value, req.Passed, r.early, r.offered = p.Value(), 0, nil, true
		pr.gather(ctx, cur, voters, callAccept, req, r, func(from uuid.UUID, a *ballotAnswer) bool {
			return a.Accepted != nil && p.OnAccepted(from, *a.Accepted) != paxos.Accepting
		})
		if p.Phase() == paxos.Decided {
			r.decided = p.Value()
		}
	}
	r.highest = p.Highest()
	return r
}

// gather asks all voters at once, and hands their answers to take until that
// returns true, a voter turns out to know a decided document, or all have answered.
func (pr *Proposer) gather(ctx context.Context, cur *decided, voters []ring.Member, kind string, req ballotRequest, r *round,
	take func(uuid.UUID, *ballotAnswer) bool) {
	ask := func(ctx context.Context, v ring.Member) (*ballotAnswer, error) {
		return pr.ask(ctx, cur, v, kind, &req)
	}
	r.alive, r.cause = 0, nil
	for got := range askAll(ctx, voters, ask) {
		if got.err != nil {
			r.cause = got.err
			errors.As(got.err, &r.early)
			continue
		}
		r.alive++
		if got.answer.Decided != nil {
			r.decided, r.from = got.answer.Decided, pr.caller.Where(got.from)
			return
		}
		if take(got.from.ID, got.answer) {
			return
		}
	}
}

// ask sends a request to one voter, bringing it up to date first if it is behind.
func (pr *Proposer) ask(ctx context.Context, cur *decided, voter ring.Member, kind string, req *ballotRequest) (*ballotAnswer, error) {
	if voter.ID == pr.self {
		return pr.acceptor.vote(ctx, kind, req)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := json.Marshal(req)
	if err != nil {
		return nil, fmt.Errorf("catalog: encode a ballot: %w", err)
	}
	answer, err := pr.askOnce(ctx, voter, kind, body)
	if err == nil && answer.Behind {
		if _, err := control(ctx, pr.caller, voter, callLearn, cur.raw); err != nil {
			return nil, fmt.Errorf("catalog: bring node %s up to date: %w", voter.ID, err)
		}
		answer, err = pr.askOnce(ctx, voter, kind, body)
	}
	if err != nil {
		return nil, err
	}
	if answer.Behind {
		return nil, fmt.Errorf("catalog: node %s has not caught up to version %s", voter.ID, cur.doc.Version)
	}
	return answer, nil
}

func (pr *Proposer) askOnce(ctx context.Context, voter ring.Member, kind string, body []byte) (*ballotAnswer, error) {
	text, err := control(ctx, pr.caller, voter, kind, body)
	if typed := (*wire.ControlError)(nil); errors.As(err, &typed) && typed.Kind == kindClock {
		return nil, &document.ClockError{Detail: typed.Text}
	}
	if err != nil {
		return nil, fmt.Errorf("catalog: %s at node %s: %w", kind, voter.ID, err)
	}
	answer := &ballotAnswer{}
	if err := parse(kind, text, answer); err != nil {
		return nil, err
	}
	return answer, pr.identities.checkAnswer(voter.ID, answer.Self)
}
