package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// This file keeps a node that has missed changes from answering by its own copy of the catalog (ADR 101).

// exemption says why a route responds although no majority has confirmed the node's catalog.
// The reference of the admin API prints it.
type exemption string

const (
	// confirmed is no exemption: the route runs only once this node has all changes that preceded the request.
	confirmed exemption = ""

	aboutNode   exemption = "It concerns only this node."
	diagnostic  exemption = "It helps to diagnose an outage."
	asksMembers exemption = "It asks the members that this node reaches."
	founding    exemption = "There is no cluster yet."
	recovery    exemption = "It ends the loss of a majority."
	loneClock   exemption = "A node that is alone may wait for it."
	connecting  exemption = "Clients need it to connect."
	allowsStale exemption = "It confirms the catalog itself, unless `allow_stale` is set."
	movesRows   exemption = "It reads or writes rows, and so needs only their replicas."
)

// confirmTimeout limits a confirmation, whose last attempt may begin after five seconds.
const confirmTimeout = 8 * time.Second

// catalogReader is *catalog.Catalog.
type catalogReader interface {
	Document() *document.Document
	AwaitNewest(context.Context) error
	Moved() *document.Moved
	HeldBack() bool
	AwaitsUpgrade() error
}

// unlessWaiting refuses a route while the node waits for an upgrade. Only what watches the process stays.
func (s *Server) unlessWaiting(rt route, handle http.HandlerFunc) http.HandlerFunc {
	profiles := rt.who == keyHolders && rt.exemption == aboutNode
	if s.env.Catalog == nil || rt.who == anybody || rt.who == monitors || rt.exemption == connecting || profiles {
		return handle
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.env.Catalog.AwaitsUpgrade(); err != nil {
			unavailable(w, err)
			return
		}
		handle(w, r)
	}
}

// confirming returns a route's handler, preceded by the confirmation that the route needs.
func (s *Server) confirming(rt route) http.HandlerFunc {
	if rt.exemption != confirmed {
		return rt.handle
	}
	return func(w http.ResponseWriter, r *http.Request) {
		changed, err := s.confirm(r.Context())
		if err != nil {
			unavailable(w, err)
			return
		}
		if changed { // the newer catalog may have dropped the caller
			if _, err := s.admit(r, rt); err != nil {
				deny(w, r, err)
				return
			}
		}
		rt.handle(w, r)
	}
}

// confirm adopts all changes of the catalog that were decided before the call, and reports whether there were any.
func (s *Server) confirm(ctx context.Context) (changed bool, err error) {
	if s.env.Catalog == nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	before := s.env.Catalog.Document()
	if err := s.env.Catalog.AwaitNewest(ctx); err != nil {
		if before == nil { // it has no copy to confirm, which the error says
			return false, err
		}
		return false, &unconfirmedError{cause: err, moved: s.env.Catalog.Moved()}
	}
	return s.env.Catalog.Document() != before, nil
}

// isOutdated reports whether this node has adopted a later catalog than that of a view.
func (s *Server) isOutdated(v *schema.View) bool {
	return s.env.Catalog != nil && s.env.Catalog.Document().Version != v.Version
}

// confirmRefusal runs a step of an exempt route. A refusal that an outdated catalog can cause
// stands only if the step repeats it after a confirmation.
func (s *Server) confirmRefusal(ctx context.Context, mayBeOutdated func(error) bool, step func() error) error {
	if err := step(); err == nil || s.env.Catalog == nil || !mayBeOutdated(err) {
		return err
	}
	if _, err := s.confirm(ctx); err != nil {
		return err
	}
	return step()
}

// unconfirmedError says why a node cannot tell whether its catalog is the newest.
type unconfirmedError struct {
	cause error
	moved *document.Moved // nil: the catalog has this node's address
}

func (e *unconfirmedError) Error() string {
	const lead = "nothing was done, because this node cannot confirm that its catalog is the newest"
	few, ok := errors.AsType[*document.NoMajorityError](e.cause)
	if !ok || few.Alive >= few.Need {
		return fmt.Sprintf("%s: %v", lead, e.cause)
	}
	text := fmt.Sprintf("%s: that needs %d of %d voters, and it reached %d", lead, few.Need, few.Voters, few.Alive)
	if e.moved != nil {
		text += "; " + e.moved.Advice()
	}
	return text + ". Ask another node, or start those that are down; if a majority is permanently lost, see dunlin recover"
}

// errHeldBack is for a node that knows its catalog to be outdated, without asking a voter.
var errHeldBack = &unconfirmedError{cause: errors.New("it has no space for the newest catalog; ask another node")}

func isUnconfirmed(err error) bool { return errors.As(err, new(*unconfirmedError)) }

// lacksMajority reports whether at most half of the voters are alive to this node. A member whose
// report was asked for counts only if it has responded.
func lacksMajority(members []Member, asked bool) bool {
	voters, reached := 0, 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		if m.Self || (asked && m.Version != "") || (!asked && m.Alive) {
			reached++
		}
	}
	return voters > 0 && 2*reached <= voters
}
