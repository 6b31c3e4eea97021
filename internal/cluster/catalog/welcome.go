package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Stranger answers a call of a node whose key belongs to no member here. It may ask to join,
// and hears why it may not ask for anything else.
func (c *Catalog) Stranger(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error) {
	if kind == CallJoin {
		answer, err := c.handleJoin(ctx, from, body)
		if err != nil && wire.RefusalKind(err) != kindWait {
			c.Admission.CountRefusal(from, err)
		}
		if errors.As(err, new(*document.ConflictError)) {
			return nil, &wire.ControlError{Kind: kindConflict, Text: err.Error()}
		}
		return answer, crossing(err)
	}
	return nil, crossing(c.Admission.Admit(from))
}

// handleJoin proposes a node as a member that proves to know a join token, after it was
// found at its address. A node that is a member already gets the document again: an answer
// may have been lost, or it has been restarted. If its addresses are others, it says so later.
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
	if err := c.checkJoiner(cur, from, req.Member); err != nil {
		return nil, err
	}
	known, err := c.known(cur, &req)
	if err != nil {
		return nil, err
	}
	secret, err := c.invited(ctx, from, req.Proof)
	if !known && err != nil {
		c.env.OnJoin(req.Member, err)
		return nil, err
	}
	if err := cmp.Or(cur.doc.CheckReader(from.Node, req.Format), cur.doc.CheckExposed(req.Exposed)); err != nil {
		return nil, err
	}
	if !known {
		if err := c.welcome(ctx, &req); err != nil {
			return nil, err
		}
		cur = c.local.current()
	}
	answer := joinAnswer{Document: cur.encoded.Bundle(nil, bundleMax)}
	if secret != nil {
		answer.Proof = secret.Prove(invite.Member, from.Binding)
	}
	return json.Marshal(answer)
}

// welcome makes a node a member that has been invited.
func (c *Catalog) welcome(ctx context.Context, req *joinRequest) error {
	req.place(c.Document().DefaultLocation())
	if err := c.identify(ctx, req.Member); err != nil {
		return err
	}
	if err := c.checkReplaced(ctx, c.local.current().doc); err != nil {
		return err
	}
	return c.takeIn(ctx, req)
}

// askForToken is what a node hears that has none.
const askForToken = `a token is needed to join: run "dunlin node invite" on a member, and set DUNLIN_JOIN_TOKEN to the token that it prints`

// invited finds the token that a node proves to know, or says why that does not let it in.
func (c *Catalog) invited(ctx context.Context, from wire.Hello, proof []byte) (invite.Secret, error) {
	if len(proof) == 0 {
		return nil, &document.TokenError{Detail: askForToken}
	}
	secret, err := c.invitation(from, proof)
	if secret == nil && err == nil { // it may be newer than what this node knows
		c.Learner.pullFromAnyone(ctx)
		secret, err = c.invitation(from, proof)
	}
	if secret == nil && err == nil {
		err = &document.TokenError{Detail: `this cluster does not know the token: create one with "dunlin node invite" on a member of this cluster`}
	}
	return secret, err
}

// invitation finds the token that a proof is of; nil if it is none that this node knows.
func (c *Catalog) invitation(from wire.Hello, proof []byte) (invite.Secret, error) {
	proven := func(s invite.Secret) bool { return s.Proven(proof, invite.Joiner, from.Binding) }
	token, lasts, err := c.env.Token()
	if err != nil {
		c.log.Warn("this node's join token cannot be used to admit other nodes", "error", err)
	} else if lasts {
		if secret, err := invite.ReadToken(token); err == nil && proven(secret) {
			return secret, nil
		}
	}
	for _, i := range c.local.current().doc.Invitations {
		switch {
		case !proven(i.Secret):
		case c.env.Passed(hlc.FromTime(i.Expires)):
			return nil, &document.TokenError{Detail: fmt.Sprintf(`this token expired at %s: create a new one with "dunlin node invite"`, i.Expires.UTC().Format("2006-01-02 15:04Z"))}
		default:
			return i.Secret, nil
		}
	}
	return nil, nil
}

// known reports whether a node that wants to join is a member already, and refuses one
// that may not come back.
func (c *Catalog) known(cur *decided, req *joinRequest) (bool, error) {
	id, was := req.Member.ID, req.Was
	if was != nil && was.After(cur.at()) {
		return false, fmt.Errorf("catalog: this member does not have version %s yet", was)
	}
	if was != nil && cur.doc.GaveUp(id, was.Generation) { // it had become a full member
		return false, &document.GoneError{Kind: apitypes.KindRecover, Version: cur.doc.Number}
	}
	if m, ok := cur.doc.Member(id); ok {
		if m.Key != req.Member.Key {
			return false, &document.RefusedError{Node: id.String(), Reason: "key", Detail: "its key differs from the one in the catalog: keep its directory, and join as a new node with an empty one"}
		}
		return true, nil
	}
	if r, removed := cur.doc.WasRemoved(id); removed {
		return false, &document.GoneError{Kind: r.Kind, Version: r.Version}
	}
	if req.Only {
		return false, &document.RefusedError{Node: id.String(), Reason: "aborted", Detail: fmt.Sprintf(
			"its join was aborted while it was down (catalog version %s): start it with --join to join again", cur.doc.Version)}
	}
	return false, nil
}

func (c *Catalog) checkJoiner(cur *decided, from wire.Hello, joiner ring.Member) error {
	switch {
	case joiner.ID == uuid.Nil || joiner.ID != from.Node:
		return document.Invalidf("node %s sent a join request for another node, %s", from.Node, joiner.ID)
	case joiner.Key != from.Key:
		return document.Invalidf("node %s sent a join request with another node's key", joiner.ID)
	case from.Cluster != uuid.Nil && from.Cluster != cur.doc.Cluster:
		return checkCluster(cur, from)
	case joiner.Zone == "" || len(joiner.Zone) > document.NameMax || joiner.Datacenter == "" || len(joiner.Datacenter) > document.NameMax:
		return document.Invalidf("node %s has no zone or datacenter", joiner.ID)
	}
	if err := document.CheckAddresses(joiner.Addresses); err != nil {
		return document.Invalidf("node %s: %v", joiner.ID, err)
	}
	return nil
}

// checkReplaced refuses a joiner that would take the ranges of a node that is back.
func (c *Catalog) checkReplaced(ctx context.Context, d *document.Document) error {
	if d.Replacing == nil {
		return nil
	}
	dead, _ := d.Member(*d.Replacing)
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	if h, err := c.env.Caller.Probe(ctx, c.env.Caller.Where(dead)); err != nil || h.Node != *d.Replacing {
		return nil
	}
	return document.Conflictf("node %s is marked for replacement by the next node that joins, but it is alive: stop it, or cancel the replacement (dunlin layout abort)", d.Replacing)
}

// identify dials a joiner's advertised address: a node that others cannot reach, or
// take for another, or that is of another cluster there, must not become a voter.
func (c *Catalog) identify(ctx context.Context, joiner ring.Member) error {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.CallTimeout)
	defer cancel()
	h, err := c.env.Caller.Probe(ctx, joiner.Internode)
	if err != nil {
		return fmt.Errorf("catalog: node %s cannot be reached at its advertised address %s: %w", joiner.ID, joiner.Internode, err)
	}
	if h.Node != joiner.ID {
		detail := fmt.Sprintf("at its advertised address %s, another node responds (%s): check advertise.host", joiner.Internode, h.Node)
		if _, err := netip.ParseAddrPort(joiner.Internode); err != nil {
			// A stale DNS record can lead to the next holder of the address, so the joiner asks again.
			return fmt.Errorf("catalog: node %s: %s, or wait for DNS", joiner.ID, detail)
		}
		return &document.RefusedError{Node: joiner.ID.String(), Reason: "address", Detail: detail}
	}
	if d := c.Document(); h.Cluster != uuid.Nil && h.Cluster != d.Cluster {
		return foreign("the node at "+joiner.Internode, h, d)
	}
	return nil
}
