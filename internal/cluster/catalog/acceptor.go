package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/paxos"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// acceptorRecord is this node's vote on one document, durable in Meta. A record of
// another version than the one asked about counts as a fresh one.
type acceptorRecord struct {
	schema.Version                // to be decided
	State          paxos.Acceptor `json:"state"`
}

// acceptor is this node as a Paxos acceptor.
type acceptor struct {
	identity Identity
	local    *localCopy
	meta     Meta
	passed   func(hlc.Timestamp) bool
	metrics  *metrics

	voting slot // guards record and its copy on disk
	record acceptorRecord
}

func (a *acceptor) load() error {
	text, ok, err := a.meta.Get(acceptorKey)
	if err != nil {
		return fmt.Errorf("catalog: read the Paxos state: %w", err)
	}
	if !ok {
		return nil
	}
	if err := json.Unmarshal(text, &a.record); err != nil {
		return fmt.Errorf("catalog: the stored Paxos state cannot be read: %w", err)
	}
	return nil
}

// vote answers a prepare or an accept. What it answers is durable.
func (a *acceptor) vote(ctx context.Context, kind string, req *ballotRequest) (*ballotAnswer, error) {
	// The slot is taken before the document is read: a record for the version after
	// next can then exist only if this document is new enough to answer Decided, and
	// a late request never resets it.
	if err := a.voting.acquire(ctx); err != nil {
		return nil, err
	}
	defer a.voting.release()
	answer := &ballotAnswer{Self: a.identity}
	cur := a.local.current()
	switch {
	case cur == nil:
		return nil, ErrNoCatalog
	case !req.Version.After(cur.at()):
		answer.Decided = cur.raw
		return answer, nil
	case req.Version != cur.doc.Version.Next():
		answer.Behind = true
		return answer, nil
	case req.Previous != cur.hash:
		a.metrics.conflicts.Inc()
		return nil, document.Invalidf("version %s was proposed on top of document %s, but on this node version %s is %s: consensus was violated",
			req.Version, req.Previous, cur.doc.Version, cur.hash)
	}
	if me, ok := cur.doc.Member(a.identity.Node); !ok || !me.Voter {
		return nil, document.Invalidf("node %s is not a voter for catalog version %s", a.identity.Node, req.Version)
	}
	if !a.passed(req.Passed) {
		return nil, &document.ClockError{Detail: fmt.Sprintf("the clock of node %s has not reached %s yet", a.identity.Node, req.Passed.Time().Format(time.RFC3339))}
	}
	record := a.record
	if record.Version != req.Version {
		record = acceptorRecord{Version: req.Version}
	}
	changed, err := a.step(&record, kind, req, cur, answer)
	if err != nil {
		return nil, err
	}
	if changed {
		if err := a.persist(record); err != nil {
			return nil, err
		}
	}
	return answer, nil
}

// step runs the acceptor and reports whether there is something to make durable.
func (a *acceptor) step(r *acceptorRecord, kind string, req *ballotRequest, cur *decided, answer *ballotAnswer) (bool, error) {
	if kind == callPrepare {
		next, promise := r.State.Prepare(req.Ballot)
		r.State, answer.Promise = next, &promise
		return promise.OK, nil
	}
	// What is new in it is with it, and durable with the vote; the rest is on disk already.
	proposed, err := a.local.decode(req.Value)
	if err != nil {
		return false, err
	}
	if err := cur.doc.CheckSuccessor(proposed.doc); err != nil {
		return false, err
	}
	if proposed.doc.Previous != cur.hash {
		return false, document.Invalidf("the document proposed as version %s does not name its predecessor", req.Version)
	}
	next, accepted := r.State.Accept(req.Ballot, req.Value)
	r.State, answer.Accepted = next, &accepted
	return accepted.OK, nil
}

// persist makes a record durable, then current.
func (a *acceptor) persist(record acceptorRecord) error {
	text, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("catalog: encode the Paxos state: %w", err)
	}
	if err := a.meta.Set(acceptorKey, text); err != nil {
		return fmt.Errorf("catalog: store the Paxos state: %w", err)
	}
	a.record = record
	return nil
}

// highestPromised is the largest ballot that this node's acceptor knows for a
// version, so that its own first ballot need not lose to it.
func (a *acceptor) highestPromised(ctx context.Context, version schema.Version) paxos.Ballot {
	if a.voting.acquire(ctx) != nil {
		return paxos.Ballot{}
	}
	defer a.voting.release()
	if a.record.Version != version {
		return paxos.Ballot{}
	}
	return a.record.State.Promised
}

// votedFor reports whether this node has accepted a document as a voter.
func (a *acceptor) votedFor(ctx context.Context, at schema.Version, hash document.Hash) bool {
	if a.voting.acquire(ctx) != nil {
		return false
	}
	defer a.voting.release()
	r := &a.record
	return r.Version == at && len(r.State.Value) > 0 && document.HashOf(r.State.Value) == hash
}

// openVote reports whether this node has taken part in a ballot for the version after its own.
// A promise counts: the only node that has accepted something may be away for long.
func (a *acceptor) openVote(ctx context.Context) (has schema.Version, open bool) {
	if a.voting.acquire(ctx) != nil {
		return has, false
	}
	defer a.voting.release()
	has = a.local.current().at()
	return has, a.record.Version.After(has)
}

// progress returns the version on disk, and whether this node has accepted a document to follow it.
func (a *acceptor) progress(ctx context.Context) (has schema.Version, voted bool, err error) {
	if err := a.voting.acquire(ctx); err != nil {
		return has, false, err
	}
	defer a.voting.release()
	has = a.local.stored().at()
	return has, a.record.Version.After(has) && len(a.record.State.Value) > 0, nil
}
