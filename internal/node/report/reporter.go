package report

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/query/running"
	"github.com/dunlindb/dunlin/ring"
)

// The kinds of control calls that Respond serves.
const (
	CallDoctor     = "doctor.report"
	CallStaleness  = "staleness.report"
	CallTraffic    = "traffic.counters"
	CallQueries    = "queries.running"
	CallRejections = "shippers.rejections"
)

// reportTimeout limits the wait for a member that is connected, but hangs.
const reportTimeout = 3 * time.Second

var errNoMember = errors.New("this node has not joined a cluster yet")

// Reporter responds for this node, and asks the other members. It is safe for concurrent use.
type Reporter struct {
	env     Env
	history history

	rejections  peerRejections
	convergence convergence

	// Running has the queries that this node coordinates.
	Running running.Registry
}

// New makes a Reporter.
func New(env Env) *Reporter { return &Reporter{env: env} }

// Respond serves a member's call. This node must be a member too.
func (r *Reporter) Respond(kind string, body []byte) (_ []byte, err error) {
	var response any
	switch kind {
	case CallDoctor:
		response = r.Local()
	case CallStaleness:
		response, err = r.localStaleness(body)
	case CallTraffic:
		response, err = r.localTraffic(body)
	case CallQueries:
		response, err = r.localQueries(body)
	case CallRejections:
		response = r.env.Rejects.Tallies()
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

func (r *Reporter) poll(timeout time.Duration) members.Poll {
	return members.Poll{Timeout: timeout, Panics: r.env.Panics}
}

// ask has all members of a view respond to one call.
func ask[T any](ctx context.Context, r *Reporter, v *schema.View, timeout time.Duration, kind string, body []byte) members.Replies[T] {
	return members.Ask(ctx, r.poll(timeout), members.Of(v.Ring), func(ctx context.Context, id ring.NodeID) (none T, _ error) {
		switch {
		case id == r.env.Self:
			return members.Decode[T](r.Respond(kind, body))
		case !r.env.Roster.Reachable(id):
			return none, errors.New("it is not reachable")
		}
		return members.Decode[T](r.env.Call(ctx, id, kind, body))
	})
}
