package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/paxos"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// acceptorRecord is this node's vote on one document, durable in Meta. A record of
// another version than the one asked about counts as a fresh one.
type acceptorRecord struct {
	schema.Version                // to be decided
	State          paxos.Acceptor `json:"state"`
}

func (c *Catalog) handleBallot(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	var req ballotRequest
	if err := parse(kind, body, &req); err != nil {
		return nil, err
	}
	if err := c.Admission.Admit(from); err != nil {
		return nil, err
	}
	answer, err := c.vote(ctx, kind, &req)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// vote is this node as an acceptor. What it answers is durable.
func (c *Catalog) vote(ctx context.Context, kind string, req *ballotRequest) (*ballotAnswer, error) {
	// The slot is taken before the document is read: a record for the version after
	// next can then exist only if this document is new enough to answer Decided, and
	// a late request never resets it.
	if err := c.voting.acquire(ctx); err != nil {
		return nil, err
	}
	defer c.voting.release()
	answer := &ballotAnswer{Self: c.identity}
	cur := c.local.current()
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
		c.metrics.conflicts.Inc()
		return nil, document.Invalidf("version %s was proposed on top of document %s, but on this node version %s is %s: consensus was violated",
			req.Version, req.Previous, cur.doc.Version, cur.hash)
	}
	if me, ok := cur.doc.Member(c.self); !ok || !me.Voter {
		return nil, document.Invalidf("node %s is not a voter for catalog version %s", c.self, req.Version)
	}
	if !c.env.Passed(req.Passed) {
		return nil, &document.ClockError{Detail: fmt.Sprintf("the clock of node %s has not reached %s yet", c.self, req.Passed.Time().Format(time.RFC3339))}
	}
	record := c.acceptor
	if record.Version != req.Version {
		record = acceptorRecord{Version: req.Version}
	}
	changed, err := c.step(&record, kind, req, cur, answer)
	if err != nil {
		return nil, err
	}
	if changed {
		if err := c.persist(record); err != nil {
			return nil, err
		}
	}
	return answer, nil
}

// step runs the acceptor and reports whether there is something to make durable.
func (c *Catalog) step(r *acceptorRecord, kind string, req *ballotRequest, cur *decided, answer *ballotAnswer) (bool, error) {
	if kind == callPrepare {
		next, promise := r.State.Prepare(req.Ballot)
		r.State, answer.Promise = next, &promise
		return promise.OK, nil
	}
	// What is new in it is with it, and durable with the vote; the rest is on disk already.
	proposed, err := c.local.decode(req.Value)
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
func (c *Catalog) persist(record acceptorRecord) error {
	text, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("catalog: encode the Paxos state: %w", err)
	}
	if err := c.env.Meta.Set(acceptorKey, text); err != nil {
		return fmt.Errorf("catalog: store the Paxos state: %w", err)
	}
	c.acceptor = record
	return nil
}

// highestPromised is the largest ballot that this node's acceptor knows for a
// version, so that its own first ballot need not lose to it.
func (c *Catalog) highestPromised(ctx context.Context, version schema.Version) paxos.Ballot {
	if c.voting.acquire(ctx) != nil {
		return paxos.Ballot{}
	}
	defer c.voting.release()
	if c.acceptor.Version != version {
		return paxos.Ballot{}
	}
	return c.acceptor.State.Promised
}
