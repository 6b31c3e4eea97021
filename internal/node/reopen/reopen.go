package reopen

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Call is the kind of the control calls.
const Call = "reopen"

const (
	// Every is how often Step is to be called.
	Every = time.Second
	// An attempt that has not progressed for stalledAfter asks only every stalledEvery, since
	// each request costs every member some syncs. It starts again after abandonAfter: a clock
	// that was far ahead may have chosen its target.
	stalledAfter = time.Minute
	stalledEvery = 10 * time.Second
	abandonAfter = 5 * time.Minute

	callTimeout = 5 * time.Second
)

// Env is what a Reopener uses of the node around it. Every field is needed.
type Env struct {
	// Cluster's View is the newest view whose retired windows this node has removed.
	members.Cluster
	Clock *hlc.Clock
	// Delay is how much later than usual a fence can pass the present, after a leap or a step back of the clocks.
	Delay func() time.Duration
	// Grace is how long a write may be in flight before a fence refuses it.
	Grace time.Duration
	// Sync makes everything durable that was removed from the row store.
	Sync func() error
	// Promise returns the latest time up to a limit such that this node holds nothing for others
	// that was accepted until then, and never will.
	Promise func(limit hlc.Timestamp) (hlc.Timestamp, error)
	Fence   Fence
	// Propose has a change of the catalog decided.
	Propose func(context.Context, func(document.Document) (document.Document, error)) error
	Logger  *slog.Logger
}

// Fence is this node's write fence: *replica.Fence.
type Fence interface {
	Raise(ctx context.Context, to hlc.Timestamp) error
	At() hlc.Timestamp
}

// Reopener is a node's part in moving cutoffs back. Step belongs to one goroutine; the other
// methods are safe for concurrent use.
type Reopener struct {
	env Env

	attempt    *attempt      // nil: there is none
	progressed time.Time     // when the attempt last did
	delayed    time.Duration // Env.Delay when the attempt began
	asked      time.Time
}

// New makes a Reopener.
func New(env Env) *Reopener { return &Reopener{env: env} }

// Obstacle says what keeps all cutoffs from moving back until an operator or a topology change
// has acted. It is empty if this node knows of nothing.
func (r *Reopener) Obstacle(v *schema.View) string {
	if v.Ring.Change() != nil {
		return "the topology change"
	}
	for i := range uint16(v.Ring.Members()) {
		if id := v.Ring.Member(i).ID; !r.env.AliveOrSelf(id) {
			return fmt.Sprintf("node %s, which is down", id)
		}
	}
	return ""
}

// Step asks all members once, and proposes a catalog version if their responses allow it.
func (r *Reopener) Step(ctx context.Context) (idle bool, err error) {
	v := r.env.View()
	// All members must be up anyway, so any fixed one can drive.
	if v == nil || v.Ring.Member(0).ID != r.env.Self || !r.prepare(v) {
		return true, nil
	}
	r.asked = time.Now()
	responses, err := r.askAll(ctx, v, r.attempt.request)
	if err != nil {
		r.env.Logger.Debug("retention: a cutoff cannot move back yet", "error", err)
		return true, nil
	}
	switch r.attempt.advance(responses) {
	case progressed:
		r.progressed = time.Now()
		return false, nil
	case proven:
		err = r.propose(ctx, r.attempt)
		r.attempt = nil
	case needless:
		r.attempt = nil
	case waiting:
	}
	return true, err
}

// prepare begins an attempt unless there is a valid one, and reports whether to ask the members now.
func (r *Reopener) prepare(v *schema.View) bool {
	if r.attempt != nil && time.Since(r.progressed) >= abandonAfter+r.delayed {
		r.env.Logger.Warn("retention: a cutoff cannot move back yet: a member does not respond, has a wrong clock, " +
			`or holds older hints, logged batches or conditional writes; run "dunlin doctor"`)
		r.attempt = nil
	}
	if r.attempt == nil || len(r.attempt.unchanged(v)) == 0 {
		r.attempt = newAttempt(v, r.env.Clock.Wall())
		r.delayed = r.env.Delay()
		r.progressed = time.Now()
	}
	if r.attempt == nil || r.Obstacle(v) != "" {
		r.attempt = nil
		return false
	}
	return time.Since(r.progressed) < stalledAfter || time.Since(r.asked) >= stalledEvery
}

// askAll returns the responses of all members, or an error.
func (r *Reopener) askAll(ctx context.Context, v *schema.View, q request) ([]response, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	return r.env.AskAll[response](ctx, members.Poll{Timeout: callTimeout}, v, Call, body, r.Respond).All()
}

// propose has the attempt's tables take their next step, unless they or the topology have changed
// in the version that the proposal follows.
func (r *Reopener) propose(ctx context.Context, a *attempt) error {
	err := r.env.Propose(ctx, func(d document.Document) (document.Document, error) {
		v, err := schema.NewView(schema.Origin{Version: d.Version}, &d.Layout, &d.Schema)
		if err != nil {
			return d, err
		}
		moved := false
		for _, t := range a.unchanged(v) {
			var stepped bool
			d.Schema, stepped = d.Schema.Reopen(t.ID, a.latest.Time())
			moved = moved || stepped
		}
		if !moved {
			return d, document.ErrUnchanged
		}
		return d, nil
	})
	if err != nil {
		return fmt.Errorf("move a retention cutoff back: %w", err)
	}
	return nil
}

// Respond handles the driver's request.
func (r *Reopener) Respond(ctx context.Context, body []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("reopen: decode the request: %w", err)
	}
	v := r.env.View()
	if v == nil {
		return nil, errors.New("reopen: this node is not a member of a cluster yet")
	}
	// A power loss must not bring the windows back: a later catalog version would keep them.
	if err := r.env.Sync(); err != nil {
		return nil, err
	}
	state := response{Version: v.Version}
	if limit := min(q.Target, r.settled(v)); limit > 0 {
		var err error
		if state.Promised, err = r.env.Promise(limit); err != nil {
			return nil, err
		}
	}
	if q.Raise && state.Promised >= q.Target {
		if err := r.env.Fence.Raise(ctx, q.Target); err != nil {
			return nil, err
		}
	}
	state.Fence = r.env.Fence.At()
	state.Clock = r.env.Clock.Begun()
	return json.Marshal(state)
}

// settled is the latest time that this node may promise. A fence never falls, so a fence that
// followed one clock into the future would refuse all writes once that clock is corrected.
func (r *Reopener) settled(v *schema.View) hlc.Timestamp {
	now := r.env.Clock.Confirmed()
	if now > 0 && v.Ring.Members() == 1 {
		// A sole member's confirmed time is a day behind its clock, and follows no jump of it.
		now = min(now+hlc.Timestamp(hlc.Day.Microseconds()), hlc.FromTime(r.env.Clock.Wall()))
	}
	return now - hlc.Timestamp(r.env.Grace.Microseconds())
}
