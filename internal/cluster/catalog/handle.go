package catalog

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Handle answers a control call of another member.
func (c *Catalog) Handle(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	answer, err := c.handle(ctx, from, kind, body)
	return answer, asControlError(err)
}

func (c *Catalog) handle(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	switch kind {
	case callPrepare, callAccept:
		return c.handleBallot(ctx, from, kind, body)
	case callParts:
		return c.Learner.handleParts(from, body)
	case callPull:
		return c.Learner.handlePull(from, body)
	case callStanding:
		return c.handleStatus(ctx, from)
	case callLearn:
		return nil, c.Learner.handleLearn(ctx, from, body)
	case CallJoin:
		return c.handleJoin(ctx, from, body)
	case callKnows:
		return c.Learner.handleKnows(ctx, from, body)
	case callReaches:
		return c.handleReaches(ctx, from, body)
	case callGone:
		conc.Signal(c.Learner.removalClaimed)
		return nil, nil
	case callRecover:
		return nil, c.Recovery.arbitrate(ctx, from.Node, from.Addresses.Internode, body)
	}
	return nil, document.Invalidf("unknown request type %q", kind)
}

// HandleNonMember answers a call of a node whose key belongs to no member here. It may ask to join,
// and hears why it may not ask for anything else.
func (c *Catalog) HandleNonMember(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	if kind == CallJoin {
		answer, err := c.handleJoin(ctx, from, body)
		if err != nil && wire.RefusalKind(err) != kindWait {
			c.Admission.CountRefusal(from, err)
		}
		if errors.As(err, new(*document.ConflictError)) {
			return nil, &wire.ControlError{Kind: kindConflict, Text: err.Error()}
		}
		return answer, asControlError(err)
	}
	return nil, asControlError(c.Admission.Admit(from))
}

func (c *Catalog) handleBallot(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	var req ballotRequest
	if err := parse(kind, body, &req); err != nil {
		return nil, err
	}
	if err := c.Admission.Admit(from); err != nil {
		return nil, err
	}
	answer, err := c.acceptor.vote(ctx, kind, &req)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

func (c *Catalog) handleJoin(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
	var req joinRequest
	if err := parse(CallJoin, body, &req); err != nil {
		return nil, err
	}
	cur := c.local.current()
	switch {
	case cur == nil && c.Joiner.bootstrapping.Load():
		return nil, errBootstrapping
	case cur == nil:
		return nil, ErrNoCatalog
	}
	return c.joins.serve(ctx, cur, from, &req)
}
