package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/requestlog"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// This file connects requests with the log of slow and failed requests.

// beginTrace returns a copy of the request whose context is its trace. Both are part of the answer's
// memory, so they cost no allocation.
func (w *answer) beginTrace(r *http.Request, began time.Time) *http.Request {
	w.trace.Begin(r.Context(), w.api.env.RequestLog, began)
	w.traced = *r.WithContext(&w.trace)
	return &w.traced
}

// isLong reports whether a route's time depends on how much data there is, or on how long its client
// stays. That holds for tails, queries, listings, erasures and the backlogs of consumer groups.
func (rt route) isLong() bool {
	switch rt.need.on {
	case selected, followed, prefix:
		return true
	case someGroup:
		return !strings.HasSuffix(rt.pattern, "/sync")
	}
	return rt.pattern == "GET /v1/keys" || strings.HasSuffix(rt.pattern, "/tail") || strings.HasSuffix(rt.pattern, "/erased")
}

// traceStream is for a bulk request, whose lines fail by themselves.
func (w *answer) traceStream(r *http.Request) {
	w.hasItems = true
	w.trace.Stream(w.describe(r))
}

func (w *answer) describe(r *http.Request) requestlog.Request {
	return requestlog.Request{
		Protocol: "http", Operation: w.pattern, User: w.caller.Name,
		ID: requestlog.ID(r.Header.Get(requestlog.TraceparentHeader), r.Header.Get(requestlog.RequestIDHeader)),
	}
}

// shortfall returns the error of too few replicas that has failed the request or one of its items, or nil.
func (w *answer) shortfall() error {
	if w.ownShortfall == nil && w.hasItems {
		return w.trace.Failure()
	}
	return w.ownShortfall
}

// lacksQuorum reports whether a status says that this node cannot reach enough replicas. Another node may.
// A shipper gets 503 for a timeout too.
func (w *answer) lacksQuorum(status int) bool {
	if status != http.StatusServiceUnavailable {
		return false
	}
	kind := quorum.Shortfall(w.shortfall())
	return kind == quorum.KindUnavailable || kind == quorum.KindTimeout
}

// logRequest writes the line of a finished request that was slow, or has failed for lack of replicas.
func (w *answer) logRequest(r *http.Request, took time.Duration) {
	failure := w.shortfall()
	if failure == nil && !w.trace.IsSlow(took) {
		return
	}
	took -= w.holder.Waited() // a client that sends or reads slowly does not make its request slow
	if failure != nil || w.trace.IsSlow(took) {
		w.trace.Write(w.describe(r), took, failure)
	}
}
