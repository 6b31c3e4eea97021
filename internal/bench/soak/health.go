package soak

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	probePause   = 500 * time.Millisecond
	probeTimeout = 2 * time.Second
)

// healthChecker is a transport that keeps requests away from silent nodes, as a load balancer does.
//
// A machine without power or cable resets no connection. The client alone notices that only after
// its timeout, for which all writers would wait. The report would then show an outage of a cluster
// that serves.
type healthChecker struct {
	next http.RoundTripper
	log  *log.Logger
	// alive has a context.Context for each host, which ends when a probe fails.
	alive sync.Map
}

// RoundTrip fails at once for a silent node, and breaks the request off when its node falls silent.
func (h *healthChecker) RoundTrip(req *http.Request) (*http.Response, error) {
	entry, watched := h.alive.Load(req.URL.Host)
	if !watched {
		return h.next.RoundTrip(req)
	}
	alive := entry.(context.Context)
	if alive.Err() != nil {
		return nil, context.Cause(alive)
	}
	ctx, cancel := context.WithCancelCause(req.Context())
	stop := context.AfterFunc(alive, func() { cancel(context.Cause(alive)) })
	context.AfterFunc(ctx, func() { stop() }) // the client ends the context of each request
	return h.next.RoundTrip(req.WithContext(ctx))
}

// watch probes a node until ctx ends.
func (h *healthChecker) watch(ctx context.Context, node *url.URL) {
	for ctx.Err() == nil {
		alive, fail := context.WithCancelCause(ctx)
		h.alive.Store(node.Host, alive)
		err := every(ctx, probePause, func() error { return h.probe(ctx, node) })
		fail(fmt.Errorf("the node does not respond: %w", err))
		if ctx.Err() != nil {
			return
		}
		h.log.Printf("node %s does not respond: %v", node.Host, err)
		if retry(ctx, forever, func() error { return h.probe(ctx, node) }) == nil {
			h.log.Printf("node %s responds again", node.Host)
		}
	}
}

// probe accepts any response: a node that refuses requests holds up no writer.
func (h *healthChecker) probe(ctx context.Context, node *url.URL) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodHead, node.String(), http.NoBody)
	if err != nil {
		return err
	}
	resp, err := h.next.RoundTrip(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
