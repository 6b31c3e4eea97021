package client

import (
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"
)

// A node never raises a client's timestamp, because the request may be a delayed attempt of a call that
// has ended. The node reports the newer timestamp that a replica holds. The client knows that its caller
// still waits, and sends the write once more, above that timestamp.
//
// That is safe only if no earlier attempt may have been applied. Otherwise the newer timestamp may belong to
// somebody who has seen the write and has acted on it, and a higher timestamp would undo that. So a write
// whose attempt is in doubt never gets another timestamp. sdk/vectors/README.md has the rules.

// ErrSuperseded is the error, for errors.Is, of a write whose retry has found a newer write or delete. The error
// is also a *Problem with MayHaveApplied. To repeat the call would overrule the newer write, so read first.
var ErrSuperseded = errors.New("the write may have been applied, and a newer write or delete has superseded it")

const supersededType = problemPrefix + "superseded"

// supersededProblem has no status, since no node sends it.
func supersededProblem() *Problem {
	detail := ErrSuperseded.Error() + ": read the data before you repeat the write"
	return &Problem{Type: supersededType, Title: "Superseded", Detail: detail, MayHaveApplied: true}
}

const (
	// rewriteSpread keeps apart the clients that were told the same timestamp, in microseconds. Two writes
	// with one timestamp could be stored as a mix of both.
	rewriteSpread = 64
	// refusalsMax is how often nodes may refuse a timestamp that the client cannot lower. The first
	// refusal may come from a node whose clock is behind.
	refusalsMax = 2
)

// rewrite is the state of a write that is sent for the second time.
type rewrite struct {
	above int64 // the timestamp that has superseded the first write
}

// readSuperseded returns the newer timestamp that a response names, or 0.
func readSuperseded(h http.Header) int64 {
	value, err := strconv.ParseInt(h.Get("Dunlin-Superseded"), 10, 64)
	if err != nil {
		return 0
	}
	return max(value, 0)
}

// do serves a request, and sees to a write that a newer timestamp has superseded.
func (c *Client) do(ctx context.Context, r *request) (*answer, error) {
	a, err := c.failOver(ctx, r)
	if r.isBatch || !r.hasLost(err) {
		return a, err
	}
	return c.overrule(ctx, r)
}

// hasLost reports whether the first write of a call, which has ended with err, is stored and superseded.
func (r *request) hasLost(err error) bool {
	return r.stamped && r.rewrite == nil && r.isSupersededBy(r.superseded) && acknowledgesAny(err)
}

// overrule sends a superseded write once more, if that undoes nothing. The second response needs no check,
// since the first has named every write from before the call.
func (c *Client) overrule(ctx context.Context, r *request) (*answer, error) {
	if r.mayBeStored {
		return nil, supersededProblem()
	}
	r.rewriteAbove(r.superseded)
	return c.failOver(ctx, r)
}

// isSupersededBy judges a timestamp that a response has named. A replica of release 0.8 that has no time
// to read may name a retry's own first attempt.
func (r *request) isSupersededBy(named int64) bool {
	if named == 0 || !r.mayBeStored {
		return named > 0
	}
	own, _ := strconv.ParseInt(r.header["Dunlin-Timestamp"], 10, 64) // the client has written it
	return named > own
}

// acknowledgesAny reports whether a call would tell of stored writes. A batch can fail in part.
func acknowledgesAny(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	return err == nil || (ok && isSummary(p.body))
}

// rewriteAbove turns r into the second write of its call.
func (r *request) rewriteAbove(superseded int64) {
	r.stamped = true
	r.inDoubt = true // the first write is stored, and may have had a part of its effect
	r.rewrite = &rewrite{above: min(superseded, math.MaxInt64-rewriteSpread)}
}

// raise returns the timestamp of a rewrite. The clock does not learn it, since it may lie far ahead.
func (c *Client) raise(timestamp int64, w *rewrite) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(timestamp, w.above+1+c.spread.Int64N(rewriteSpread))
}

// needsItsTimestamp reports whether a timestamp that a node refuses cannot be replaced by a fresh one. A
// rewrite would lose with it, and a write that may be stored would take effect twice.
func (r *request) needsItsTimestamp() bool {
	return r.stamped && (r.rewrite != nil || r.mayBeStored)
}

// noteRefusal counts a refusal of a timestamp that r needs, and reports whether r has another attempt.
func (c *Client) noteRefusal(r *request) (goesOn bool) {
	if r.rewrite == nil { // a rewrite's timestamp is no fault of the clock
		c.clock.forget(c.nodes)
	}
	r.refusals++
	switch {
	case r.refusals < refusalsMax:
		return true
	case r.mayBeStored:
		return false
	}
	r.stamped = false
	delete(r.header, "Dunlin-Timestamp")
	return true
}

// rewrittenByNode reports whether r leaves the timestamp of a rewrite to the node. That timestamp may lie
// far ahead, so it must not enter the session. Each attempt would get a higher one.
func (r *request) rewrittenByNode() bool { return r.rewrite != nil && !r.stamped }
