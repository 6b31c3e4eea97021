package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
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

// Propose changes the document. change gets a copy of the present document and
// returns what should follow; version, predecessor and proposal id are filled in.
// It may be called several times, each time with a newer document, when others
// propose too, so it must find out by itself whether what it wants is so already:
// then it returns ErrUnchanged, and Propose succeeds. Its other errors end the
// proposal. When Propose succeeds this node has adopted the document.
//
// ErrUnchanged and the other errors of change are judged by this node's copy, with no vote. If a
// client is to hear of them, call AwaitNewest first, as the admin port's routes do, or use Enact.
//
// Without a majority of voters the error is a *document.NoMajorityError after loneMax, or when ctx
// ends; the change may then still be decided later.
func (c *Catalog) Propose(ctx context.Context, change func(document.Document) (document.Document, error)) error {
	return c.proposeAt(ctx, 0, change)
}

// proposeAt is Propose for a change that is right only once a time has passed: *document.ClockError
// if that is not so by the clocks of most voters.
func (c *Catalog) proposeAt(ctx context.Context, passed hlc.Timestamp, change func(document.Document) (document.Document, error)) error {
	return c.counted(c.propose(ctx, newProposal(passed, change)))
}

// counted counts how a proposal has ended, and returns its error if it has failed.
func (c *Catalog) counted(err error) error {
	outcome := "decided"
	switch {
	case errors.Is(err, document.ErrUnchanged):
		outcome, err = "unchanged", nil
	case err != nil:
		outcome = "failed"
	}
	c.metrics.proposals.WithLabelValues(outcome).Inc()
	return err
}

// proposal is a change that somebody waits for.
type proposal struct {
	change func(document.Document) (document.Document, error)
	passed hlc.Timestamp
	done   chan error // has a place for its result
	// raisesLevel marks the only change that is proposed below schema.OldestFeatureLevel.
	raisesLevel bool

	// drafts have the change, and were made for one version. Another node may have had one of
	// them decided. They belong to who holds Catalog.proposing.
	drafts  []uuid.UUID
	version uint64
}

func newProposal(passed hlc.Timestamp, change func(document.Document) (document.Document, error)) *proposal {
	return &proposal{change: change, passed: passed, done: make(chan error, 1)}
}

// errMade is the ErrUnchanged of a change that was decided by the ballot of another node.
var errMade = fmt.Errorf("%w: the change was already applied", document.ErrUnchanged)

// missed returns errMade if the change was decided already, unknown to this node. Made once more it
// could undo what others have built on it: drop a table that has the name by now.
func (p *proposal) missed(cur *document.Document) error {
	drafted := func(id uuid.UUID) bool { return slices.Contains(p.drafts, id) }
	switch {
	case len(p.drafts) == 0 || cur.Number < p.version:
		return nil
	case drafted(cur.Proposal) || slices.ContainsFunc(cur.Earlier, drafted):
		return errMade
	case cur.Number > p.version+document.EarlierMax:
		return document.Conflictf("the outcome of the change is unknown, because many other changes were made meanwhile: check whether it took effect, and repeat it if not")
	}
	p.drafts = nil
	return nil
}

// drafted notes that a draft has the change.
func (p *proposal) drafted(d *document.Document) {
	p.drafts, p.version = append(p.drafts, d.Proposal), d.Number
}

// togetherMax bounds the changes that are decided together.
const togetherMax = 64

func (c *Catalog) propose(ctx context.Context, p *proposal) error {
	if err := c.Document().CheckLevel(); err != nil && !p.raisesLevel {
		return err
	}
	if err := c.checkDiskToPropose(); err != nil {
		return err
	}
	ctx, cancel := withDefaultTimeout(ctx, c.cfg.ProposeTimeout)
	defer cancel()
	c.waiting.add(p)
	defer c.waiting.remove(p)
	select {
	case err := <-p.done: // it was decided together with that of another caller
		return err
	case c.proposing <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("catalog: waiting for another proposal of this node: %w", ctx.Err())
	}
	defer c.proposing.release()
	select {
	case err := <-p.done:
		return err
	default:
		return c.decide(ctx, p)
	}
}

// loneMax is how long a proposal is tried while no majority of the voters answers: some
// more than a node needs to start again.
const loneMax = 5 * time.Second

// decide has a change decided, together with those that wait behind it.
func (c *Catalog) decide(ctx context.Context, own *proposal) error {
	var (
		wait    backoff
		above   paxos.Ballot
		last    *decided
		d       *draft
		heard   = time.Now()          // when a majority last answered
		offered = len(own.drafts) > 0 // by another caller, who has given up
	)
	for {
		cur := c.local.current()
		if cur == nil {
			return ErrNoCatalog
		}
		if cur != last {
			var err error
			if d, err = c.draft(cur, own); c.overtaken(cur, err) {
				continue
			} else if err != nil {
				return err
			}
			last, above = cur, c.acceptor.highestPromised(ctx, cur.doc.Version.Next())
		}
		round := c.runBallot(ctx, cur, above.Next(c.self), own.passed, d.raw)
		if round.decided != nil {
			done, err := c.conclude(ctx, d.doc.Proposal, round)
			if done {
				d.tell()
			}
			if done || err != nil && !c.overtaken(cur, err) {
				return err
			}
			continue // another's document: see what is left to change in it
		}
		if round.early != nil {
			return round.early
		}
		above, offered = round.highest, offered || round.offered
		c.metrics.retries.Inc()
		if round.alive > round.voters/2 {
			heard = time.Now()
		}
		if time.Since(heard) >= loneMax || !c.jitter.pause(ctx, &wait) {
			round.offered = offered
			return round.failure(ctx.Err())
		}
	}
}

// overtaken reports whether a document could not be read because it has parts of the version
// that it follows, and this node has gone on to a later one.
func (c *Catalog) overtaken(followed *decided, err error) bool {
	return errors.As(err, new(*document.LackingError)) && c.local.current() != followed
}

// draft is a document that is to follow another.
type draft struct {
	doc     *document.Document
	raw     []byte
	results map[*proposal]error // of changes that it has, or that make no sense behind those
}

// tell gives those who wait their results, once the draft is decided.
func (d *draft) tell() {
	for p, err := range d.results {
		p.done <- err
	}
}

// draft makes the document in which a change follows a decided one, and with it the others
// that wait, one behind the other. Those that cannot be decided together wait on.
func (c *Catalog) draft(cur *decided, own *proposal) (*draft, error) {
	others := c.waiting.behind(own)
	for {
		d, err := c.together(cur, own, others)
		if err == nil || len(others) == 0 {
			return d, err
		}
		others = others[:len(others)/2] // one of them may be to blame
	}
}

func (c *Catalog) together(cur *decided, own *proposal, others []*proposal) (*draft, error) {
	doc, err := c.follow(cur, cur.doc, own)
	if err != nil {
		return nil, err
	}
	d := &draft{doc: doc, results: map[*proposal]error{}}
	for _, p := range others {
		next, err := c.follow(cur, d.doc, p)
		var alone *aloneError
		switch {
		case err == nil:
			d.doc, d.results[p] = next, nil
		case !errors.As(err, &alone):
			d.results[p] = err
		}
	}
	if d.doc.Proposal, err = uuid.NewRandomFromReader(c.env.Entropy); err != nil {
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
	_, err = c.local.decode(d.raw)
	return d, err
}

// aloneError: a change makes a document that cannot follow the present one.
type aloneError struct{ error }

// Unwrap returns why.
func (e *aloneError) Unwrap() error { return e.error }

// follow is the document that a change makes of one that is to follow a decided one too.
func (c *Catalog) follow(cur *decided, from *document.Document, p *proposal) (*document.Document, error) {
	if err := p.missed(cur.doc); err != nil {
		return nil, err
	}
	var next document.Document
	err := c.env.Panics.Do(panics.Catalog, func() (err error) { // the change has only a copy
		next, err = p.change(from.Clone())
		return err
	})
	if err != nil {
		return nil, err
	}
	cur.doc.Precede(&next, cur.hash)
	cur.doc.TrackCompleteness(&next, c.env.Now())
	if err := renewKey(c.env.Entropy, cur.doc, &next); err != nil {
		return nil, err
	}
	if err := cur.doc.CheckSuccessor(&next); err != nil {
		return nil, &aloneError{err}
	}
	return &next, nil
}

// conclude adopts the document that a round has brought, and reports whether it is the
// proposal.
func (c *Catalog) conclude(ctx context.Context, proposal uuid.UUID, r *round) (bool, error) {
	// What is decided is adopted even if the caller has lost patience.
	if err := c.Learner.adopt(context.WithoutCancel(ctx), r.decided, r.from); err != nil {
		return false, err
	}
	conc.Signal(c.Learner.decidedHere)
	return c.local.current().doc.Proposal == proposal, nil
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
func (c *Catalog) runBallot(ctx context.Context, cur *decided, ballot paxos.Ballot, passed hlc.Timestamp, value []byte) *round {
	c.metrics.ballots.Inc()
	voters := cur.doc.Layout.Voters()
	ids := make([]uuid.UUID, len(voters))
	for i, v := range voters {
		ids[i] = v.ID
	}
	p := paxos.NewProposer(ids, ballot, value)
	r := &round{voters: len(voters)}
	req := ballotRequest{Version: cur.doc.Version.Next(), Previous: cur.hash, Ballot: ballot, Passed: passed}
	c.gather(ctx, cur, voters, callPrepare, req, r, func(from uuid.UUID, a *ballotAnswer) bool {
		return a.Promise != nil && p.OnPromise(from, *a.Promise) != paxos.Preparing
	})
	if r.decided == nil && p.Phase() == paxos.Accepting {
		req.Value, req.Passed, r.early, r.offered = p.Value(), 0, nil, true
		c.gather(ctx, cur, voters, callAccept, req, r, func(from uuid.UUID, a *ballotAnswer) bool {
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
func (c *Catalog) gather(ctx context.Context, cur *decided, voters []ring.Member, kind string, req ballotRequest, r *round,
	take func(uuid.UUID, *ballotAnswer) bool) {
	ask := func(ctx context.Context, v ring.Member) (*ballotAnswer, error) { return c.ask(ctx, cur, v, kind, &req) }
	r.alive, r.cause = 0, nil
	for got := range askAll(ctx, voters, ask) {
		if got.err != nil {
			r.cause = got.err
			errors.As(got.err, &r.early)
			continue
		}
		r.alive++
		if got.answer.Decided != nil {
			r.decided, r.from = got.answer.Decided, c.env.Caller.Where(got.from)
			return
		}
		if take(got.from.ID, got.answer) {
			return
		}
	}
}

// ask sends a request to one voter, bringing it up to date first if it is behind.
func (c *Catalog) ask(ctx context.Context, cur *decided, voter ring.Member, kind string, req *ballotRequest) (*ballotAnswer, error) {
	if voter.ID == c.self {
		return c.acceptor.vote(ctx, kind, req)
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	body, err := json.Marshal(req)
	if err != nil {
		return nil, fmt.Errorf("catalog: encode a ballot: %w", err)
	}
	answer, err := c.askOnce(ctx, voter, kind, body)
	if err == nil && answer.Behind {
		if _, err := control(ctx, c.env.Caller, voter, callLearn, cur.raw); err != nil {
			return nil, fmt.Errorf("catalog: bring node %s up to date: %w", voter.ID, err)
		}
		answer, err = c.askOnce(ctx, voter, kind, body)
	}
	if err != nil {
		return nil, err
	}
	if answer.Behind {
		return nil, fmt.Errorf("catalog: node %s has not caught up to version %s", voter.ID, cur.doc.Version)
	}
	return answer, nil
}

func (c *Catalog) askOnce(ctx context.Context, voter ring.Member, kind string, body []byte) (*ballotAnswer, error) {
	text, err := control(ctx, c.env.Caller, voter, kind, body)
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
	return answer, c.Identities.checkAnswer(voter.ID, answer.Self)
}
