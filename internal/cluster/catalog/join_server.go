package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// joinServer is a member's side of a join.
type joinServer struct {
	local    *localCopy
	learner  *Learner
	proposer *Proposer
	caller   Caller
	token    func() (token string, lasts bool, err error)
	passed   func(hlc.Timestamp) bool
	onJoin   func(ring.Member, error)
	log      *slog.Logger

	queue joinQueue
}

// serve proposes a node as a member that proves to know a join token, after it was
// found at its address. A node that is a member already gets the document again: an answer
// may have been lost, or it has been restarted. If its addresses are others, it says so later.
func (js *joinServer) serve(ctx context.Context, cur *decided, from wire.Hello, req *joinRequest) ([]byte, error) {
	if err := checkJoiner(cur, from, req.Member); err != nil {
		return nil, err
	}
	known, err := checkReturning(cur, req)
	if err != nil {
		return nil, err
	}
	secret, err := js.checkToken(ctx, from, req.Proof)
	if !known && err != nil {
		js.onJoin(req.Member, err)
		return nil, err
	}
	if err := cmp.Or(cur.doc.CheckReader(from.Node, req.Format), cur.doc.CheckExposed(req.Exposed)); err != nil {
		return nil, err
	}
	if !known {
		if err := js.addMember(ctx, req); err != nil {
			return nil, err
		}
		cur = js.local.current()
	}
	answer := joinAnswer{Document: cur.encoded.Bundle(nil, bundleMax)}
	if secret != nil {
		answer.Proof = secret.Prove(invite.Member, from.Binding)
	}
	return json.Marshal(answer)
}

// addMember makes a node a member whose token is valid.
func (js *joinServer) addMember(ctx context.Context, req *joinRequest) error {
	req.place(js.local.current().doc.DefaultLocation())
	if err := js.checkAddress(ctx, req.Member); err != nil {
		return err
	}
	if err := js.checkReplaced(ctx, js.local.current().doc); err != nil {
		return err
	}
	return js.enqueue(ctx, req)
}

// askForToken is what a node hears that has none.
const askForToken = `a token is needed to join: run "dunlin node invite" on a member, and set DUNLIN_JOIN_TOKEN to the token that it prints`

// checkToken finds the token that a node proves to know, or says why that does not let it in.
func (js *joinServer) checkToken(ctx context.Context, from wire.Hello, proof []byte) (invite.Secret, error) {
	if len(proof) == 0 {
		return nil, &document.TokenError{Detail: askForToken}
	}
	secret, err := js.findToken(from, proof)
	if secret == nil && err == nil { // it may be newer than what this node knows
		js.learner.pullFromAnyone(ctx)
		secret, err = js.findToken(from, proof)
	}
	if secret == nil && err == nil {
		err = &document.TokenError{Detail: `this cluster does not know the token: create one with "dunlin node invite" on a member of this cluster`}
	}
	return secret, err
}

// findToken finds the token that a proof is of; nil if it is none that this node knows.
func (js *joinServer) findToken(from wire.Hello, proof []byte) (invite.Secret, error) {
	proven := func(s invite.Secret) bool { return s.Proven(proof, invite.Joiner, from.Binding) }
	token, lasts, err := js.token()
	if err != nil {
		js.log.Warn("this node's join token cannot be used to admit other nodes", "error", err)
	} else if lasts {
		if secret, err := invite.ReadToken(token); err == nil && proven(secret) {
			return secret, nil
		}
	}
	for _, i := range js.local.current().doc.Invitations {
		switch {
		case !proven(i.Secret):
		case js.passed(hlc.FromTime(i.Expires)):
			return nil, &document.TokenError{Detail: fmt.Sprintf(`this token expired at %s: create a new one with "dunlin node invite"`, i.Expires.UTC().Format("2006-01-02 15:04Z"))}
		default:
			return i.Secret, nil
		}
	}
	return nil, nil
}

// checkReturning reports whether a node that wants to join is a member already, and refuses one
// that may not come back.
func checkReturning(cur *decided, req *joinRequest) (bool, error) {
	id, was := req.Member.ID, req.Was
	if was != nil && was.After(cur.at()) {
		return false, fmt.Errorf("catalog: this member does not have version %s yet", was)
	}
	if was != nil && cur.doc.GaveUp(id, was.Generation) { // it had become a full member
		return false, &document.GoneError{Kind: client.KindRecover, Version: cur.doc.Number}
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

func checkJoiner(cur *decided, from wire.Hello, joiner ring.Member) error {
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
func (js *joinServer) checkReplaced(ctx context.Context, d *document.Document) error {
	if d.Replacing == nil {
		return nil
	}
	dead, _ := d.Member(*d.Replacing)
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if h, err := js.caller.Probe(ctx, js.caller.Where(dead)); err != nil || h.Node != *d.Replacing {
		return nil
	}
	return document.Conflictf("node %s is marked for replacement by the next node that joins, but it is alive: stop it, or cancel the replacement (dunlin layout abort)", d.Replacing)
}

// checkAddress dials a joiner's advertised address: a node that others cannot reach, or
// take for another, or that is of another cluster there, must not become a voter.
func (js *joinServer) checkAddress(ctx context.Context, joiner ring.Member) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	h, err := js.caller.Probe(ctx, joiner.Internode)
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
	if d := js.local.current().doc; h.Cluster != uuid.Nil && h.Cluster != d.Cluster {
		return foreign("the node at "+joiner.Internode, h, d)
	}
	return nil
}
