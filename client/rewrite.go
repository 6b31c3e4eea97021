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
// still waits, and sends the write once more, above that timestamp. sdk/vectors/README.md has the rules.

const (
	// rewriteSpread keeps apart the clients that were told the same timestamp, in microseconds. Two writes
	// with one timestamp could be stored as a mix of both.
	rewriteSpread = 64
	// rewriteRefusals is how often a rewrite's timestamp may be refused before the node chooses one.
	// The first refusal may come from a node whose clock is behind.
	rewriteRefusals = 2
)

// rewrite is the state of a write that is sent for the second time.
type rewrite struct {
	above    int64 // the timestamp that has superseded the first write
	refusals int
}

// readSuperseded returns the newer timestamp that a response names, or 0.
func readSuperseded(h http.Header) int64 {
	value, err := strconv.ParseInt(h.Get("Dunlin-Superseded"), 10, 64)
	if err != nil {
		return 0
	}
	return max(value, 0)
}

// do serves a request, and sends a write once more if a newer timestamp has superseded it. The second
// response needs no check, since the first has named every write from before the call.
func (c *Client) do(ctx context.Context, r *request) (*answer, error) {
	a, err := c.failOver(ctx, r)
	if !r.stamped || r.rewrite != nil || r.superseded == 0 || !acknowledgesAny(err) {
		return a, err
	}
	r.rewriteAbove(r.superseded)
	return c.failOver(ctx, r)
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

// noteRefusedRewrite reports whether an error refuses a rewrite's timestamp as too far ahead. That is no
// fault of the client's clock, and a lower timestamp would not help.
func (r *request) noteRefusedRewrite(err error) bool {
	if r.rewrite == nil || !r.stamped || !refusedStamp(err) {
		return false
	}
	r.rewrite.refusals++
	if r.rewrite.refusals == rewriteRefusals {
		r.stamped = false
		delete(r.header, "Dunlin-Timestamp")
	}
	return true
}

// rewrittenByNode reports whether r leaves the timestamp of a rewrite to the node. That timestamp may lie
// far ahead, so it must not enter the session.
func (r *request) rewrittenByNode() bool { return r.rewrite != nil && !r.stamped }

// unsafeToRepeat reports whether the failed attempt could still arrive, and get a timestamp above the
// writes that follow the call. An append can take that risk, since it replaces only itself.
func (r *request) unsafeToRepeat(err error) bool {
	return r.rewrittenByNode() && !r.appends && mayHaveApplied(err)
}
